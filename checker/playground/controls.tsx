/** The controls with which a reader continues an execution from the selected step. */

import { attempt, attemptAsync, clamp } from "es-toolkit";
import { useMemo, useRef, useState } from "preact/hooks";

import type { ClusterAction } from "../../model/cluster/actions.ts";
import { messageKey } from "../../model/cluster/member.ts";
import { etcdVariants } from "../../model/cluster/variants.ts";
import { toTraceMessage } from "../../traces/format/record.ts";
import { escapeInvisibleCharacters } from "../../traces/render/html/page-data.ts";
import { Prose, useKeyboardShortcuts } from "../../traces/render/html/page-helpers.tsx";
import { nameMessage } from "../../traces/render/narration.ts";
import { UsageError } from "../usage-error.ts";
import { hasUserModule } from "../variants/mutants.ts";
import { cutBranch, getTip, type Branch } from "./branch.ts";
import { listNextSteps, makeMove, type Move, type Position } from "./moves.ts";
import { saveBranch } from "./record.ts";
import { Spread, runCount } from "./spread.tsx";

export const describeFailure = (error: unknown): string =>
  error instanceof UsageError ? error.message : `The model failed: ${String(error)}`;

interface ControlsProps {
  readonly position: Position;
  /** The indexes of the selected step, and of the last step of its row. */
  readonly selected: number;
  readonly rowEnd: number;
  /** Shows a position, and selects the last of its first `stepCount` steps. */
  readonly show: (position: Position, stepCount: number) => void;
}

export function Controls({ position, selected, rowEnd, show }: ControlsProps) {
  // A move follows the selected row, unless the reader has asked for a step within it, or for none.
  const [pinned, setPinned] = useState<number | null>(null);
  const wanted = pinned !== null && Math.max(0, pinned - 1) === selected ? pinned : rowEnd + 1;
  const stepCount = position.branch.steps.length;
  const after = Math.min(wanted, stepCount);
  const branch = useMemo(() => cutBranch(position.branch, after), [position, after]);
  const [error, steps] = useMemo(() => attempt(() => listNextSteps(branch)), [branch]);
  const [reply, setReply] = useState<{ branch: Branch; text: string; showsSpread?: true }>();
  const say = (text: string): void => setReply({ branch, text });
  const fail = (thrown: unknown): void => say(describeFailure(thrown));

  function go(next: Position, count = next.branch.steps.length): void {
    setPinned(count);
    show(next, count);
  }
  function move(kind: Move["kind"], argument: string | number = ""): void {
    try {
      go(makeMove(position, { after, kind, argument: String(argument) }));
    } catch (thrown) {
      fail(thrown);
    }
  }
  function undo(): void {
    if (position.previous) go(position.previous, position.moves.at(-1)!.after);
    else say("There is no move to undo.");
  }
  async function copyLink(): Promise<void> {
    const [refusal] = await attemptAsync(() => navigator.clipboard.writeText(location.href));
    say(
      refusal
        ? "Copy the link from the address bar."
        : "Copied. The link needs this page at the same address.",
    );
  }
  const stepInput = useRef<HTMLInputElement>(null);
  useKeyboardShortcuts({ u: undo });

  let status = position.outcome ?? "";
  if (wanted > after)
    status = `Faults stop at step ${after + 1}. A branch cannot begin later, because the model changes there.`;
  if (steps === null) status = describeFailure(error);
  if (reply?.branch === branch) status = reply.text;
  const props = { branch, actions: steps?.map(({ action }) => action) ?? [], move, say };
  return (
    <>
      <div class="moves">
        <h2>
          <label>
            {"What if, after step "}
            <input
              ref={stepInput}
              type="number"
              min={0}
              max={stepCount}
              value={after}
              onChange={({ currentTarget }) =>
                go(position, clamp(Math.trunc(currentTarget.valueAsNumber) || 0, 0, stepCount))
              }
            />
          </label>
        </h2>
        <button title="Shortcut: u" aria-disabled={!position.previous} onClick={undo}>
          Undo
        </button>
        <button onClick={() => void copyLink()}>Copy link</button>
        <button
          aria-disabled={position.branch.stages.length > 1}
          onClick={() => void download(position.branch).then(say, fail)}
        >
          Save
        </button>
      </div>
      {branch.trace.members.map(({ name }, i) => (
        <MemberMoves key={name} name={name} id={i + 1} {...props} />
      ))}
      <div class="moves">
        <button onClick={() => move("deliver")}>Deliver everything</button>
        <button onClick={() => move("run", Math.floor(Math.random() * 1e6))}>
          Run until stable
        </button>
        <button
          onClick={() => setReply({ branch, text: "", showsSpread: true })}
        >{`Run ${runCount} times`}</button>
      </div>
      <Switches {...props} />
      <div role="status">
        <Prose text={status} />
        {reply?.branch === branch && reply.showsSpread && (
          <Spread
            branch={branch}
            onError={fail}
            onPick={(seed) => {
              move("run", seed);
              stepInput.current!.focus();
            }}
          />
        )}
      </div>
      <Messages {...props} />
    </>
  );
}

interface MovesProps {
  readonly branch: Branch;
  /** The actions of {@link listNextSteps}. */
  readonly actions: readonly ClusterAction[];
  readonly move: (kind: Move["kind"], argument?: string | number) => void;
  readonly say: (text: string) => void;
}

/** A button that does not apply keeps its place and the focus, and says why when it is pressed. */
function MemberMoves({
  branch,
  actions,
  move,
  say,
  name,
  id,
}: MovesProps & { name: string; id: number }) {
  const { setup, state } = getTip(branch);
  const { up, isolated, paused, advancing, broken = [] } = state.localStates[id - 1]!;
  function offer(kind: ClusterAction["kind"], text: string) {
    const index = actions.findIndex((action) => action.member === id && action.kind === kind);
    let obstacle = kind === "propose" ? "knows no leader" : "cannot do that at this step";
    if (advancing) obstacle = "is still advancing its timer after a restart";
    if (paused !== undefined) obstacle = "is paused";
    if (!up && kind !== "restart") obstacle = "is down";
    const act = () => (index === -1 ? say(`${name} ${obstacle}.`) : move("step", index));
    return (
      <button aria-disabled={index === -1} onClick={act}>
        {text}
      </button>
    );
  }
  const cut = setup.scenario.pauseTicks
    ? offer("pause", "is paused")
    : offer("isolate", "is cut off");
  return (
    <div class="moves" role="group" aria-label={escapeInvisibleCharacters(name)}>
      <b>
        <Prose text={name} />
      </b>
      <button aria-disabled={!up} onClick={() => move("timeout", id)}>
        times out next
      </button>
      {up ? offer("crash", "crashes") : offer("restart", "restarts")}
      {isolated ? offer("heal", "reconnects") : cut}
      {offer("propose", "gets a write")}
      {!isolated && broken.length > 0 && offer("heal", "mends a link")}
    </div>
  );
}

function Switches({ branch, move, say }: MovesProps) {
  const [release, setRelease] = useState("etcd-3.6");
  const hasPreVote = getTip(branch).cluster.memberRules.every(({ preVote }) => preVote);
  // No server before 3.4 can enable PreVote, and that of its library has bugs (etcd#9586).
  const { wording, module } = getTip(branch).setup.variant.rules;
  const turnOn = () =>
    wording === "3.1" && module === undefined
      ? move("release", "etcd-3.4+prevote")
      : move("prevote");
  return (
    <div class="moves">
      <button
        aria-disabled={hasPreVote}
        onClick={() => (hasPreVote ? say("PreVote is on already.") : turnOn())}
      >
        Turn PreVote on
      </button>
      <button onClick={() => move("release", release)}>Switch to</button>
      <select
        aria-label="Release"
        value={release}
        onChange={({ currentTarget }) => setRelease(currentTarget.value)}
      >
        {etcdVariants.map(({ name }) => (
          <option key={name}>{name}</option>
        ))}
      </select>
    </div>
  );
}

/** Offers to deliver or lose each message that can arrive next. */
function Messages({ branch, actions, move }: MovesProps) {
  const summary = useRef<HTMLElement>(null);
  const losses = actions.filter((action) => action.kind === "lose");
  return (
    <details>
      <summary ref={summary}>{`Single deliveries and losses (${losses.length})`}</summary>
      {losses.map(({ message }) => {
        const key = messageKey(message);
        const named = toTraceMessage(message, branch.trace.members);
        const text = escapeInvisibleCharacters(
          `${named.from} → ${named.to}: ${nameMessage(named)}`,
        );
        function take(kind: "deliver" | "lose"): void {
          move(
            "step",
            actions.findIndex(
              (action) => action.kind === kind && messageKey(action.message) === key,
            ),
          );
          summary.current!.focus({ preventScroll: true });
        }
        return (
          <div key={key} class="moves" role="group" aria-label={text}>
            <button onClick={() => take("deliver")}>Deliver</button>
            <button onClick={() => take("lose")}>Lose</button>
            {named.term ? `${text} (message term ${named.term})` : text}
          </div>
        );
      })}
    </details>
  );
}

/** Saves a branch as a file, and says how to replay it. */
async function download(branch: Branch): Promise<string> {
  const blob = new Blob([JSON.stringify(await saveBranch(branch))], { type: "application/json" });
  const link = { href: URL.createObjectURL(blob), download: "what-if.trace.json" };
  Object.assign(document.createElement("a"), link).click();
  const option = hasUserModule(branch.trace.rules) ? " --variant FILE" : "";
  return `To verify it: quorate replay ${link.download}${option}`;
}
