/** The controls with which a reader continues an execution from the selected step. */

import { attempt, attemptAsync, clamp, mapValues, union, xor } from "es-toolkit";
import { useMemo, useRef, useState } from "preact/hooks";

import type { ClusterAction } from "../../../model/cluster/actions.ts";
import { messageKey } from "../../../model/cluster/member.ts";
import { nameMembers } from "../../../traces/format/member-names.ts";
import { toTraceMessage } from "../../../traces/format/record.ts";
import { escapeInvisibleCharacters } from "../../../traces/render/html/page-data.ts";
import { Prose, useKeyboardShortcuts } from "../../../traces/render/html/page-helpers.tsx";
import { nameMessage } from "../../../traces/render/narration.ts";
import { formatChange } from "../../../traces/render/values.ts";
import { formatCountWithNoun } from "../../../traces/util/format.ts";
import { UsageError } from "../../usage/usage-error.ts";
import { cutBranch, getTip, hasSwitch, type Branch } from "./branch.ts";
import { moveKeys, withKey } from "./keys.tsx";
import { choosePreVoteMove, listNextSteps, makeMove, type Move, type Position } from "./moves.ts";
import { savePage, saveTrace } from "./save.ts";
import { Spread, runCount } from "./spread.tsx";
import { awaitsDisk } from "../../../model/cluster/power-loss.ts";

export const describeFailure = (error: unknown): string =>
  error instanceof UsageError ? error.message : `The model failed: ${String(error)}`;

interface ControlsProps {
  readonly position: Position;
  /** The indexes of the selected step, and of the last step of its row. */
  readonly selected: number;
  readonly rowEnd: number;
  /** Shows a position, and selects the last of its first `stepCount` steps. */
  readonly show: (position: Position, stepCount: number) => void;
  /** Brings the controls into view. */
  readonly reveal: () => void;
}

export function Controls({ position, selected, rowEnd, show, reveal }: ControlsProps) {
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
  const [chosen, choose] = useState(1);
  const [group, setGroup] = useState<readonly number[]>([]);
  const mark = (id: number): void => setGroup(xor(group, [id]));
  const controls = useRef<HTMLDivElement>(null);
  function press(key: string): void {
    reveal();
    const control = controls.current!.querySelector<HTMLElement>(`[aria-keyshortcuts="${key}"]`);
    if (control === null) say(`No message can arrive at ${members[chosen - 1]!.name}.`);
    else if (control.matches("[type=number]")) (control as HTMLInputElement).select();
    else control.click();
  }
  const { members } = branch.trace;
  useKeyboardShortcuts({
    ...Object.fromEntries(members.map((_, i) => [i + 1, () => choose(i + 1)])),
    ...mapValues(moveKeys, (_, key) => () => press(key)),
  });

  let status = position.outcome ?? "";
  if (wanted > after)
    status = `Faults stop at step ${after + 1}. A branch cannot begin later, because the model changes there.`;
  if (steps === null) status = describeFailure(error);
  if (reply?.branch === branch) status = reply.text;
  const props = { branch, actions: steps?.map(({ action }) => action) ?? [], chosen, move, say };
  const drawSeed = (): number => Math.floor(Math.random() * 1e6);
  return (
    <div ref={controls} tabIndex={-1}>
      <div class="moves">
        <h2>
          <label>
            {"After step "}
            <input
              {...withKey("g")}
              type="number"
              min={0}
              max={stepCount}
              value={after}
              onChange={({ currentTarget }) =>
                go(position, clamp(Math.trunc(currentTarget.valueAsNumber) || 0, 0, stepCount))
              }
              onKeyDown={({ key }) => {
                if (key === "Enter" || key === "Escape") controls.current!.focus();
              }}
            />
          </label>
        </h2>
        <button {...withKey("u")} aria-disabled={!position.previous} onClick={undo}>
          Undo
        </button>
        {location.protocol !== "file:" && (
          <button onClick={() => void copyLink()}>Copy link</button>
        )}
        <button onClick={() => say(savePage())}>Save page</button>
        <button
          aria-disabled={hasSwitch(position.branch)}
          onClick={() => void saveTrace(position.branch).then(say, fail)}
        >
          Save trace
        </button>
      </div>
      {members.map(({ name }, i) => (
        <MemberMoves key={name} name={name} id={i + 1} {...{ ...props, group, mark }} />
      ))}
      <div class="moves">
        <button {...withKey("d")} onClick={() => move("deliver")}>
          Deliver everything
        </button>
        <button {...withKey("n")} onClick={() => move("tick", drawSeed())}>
          One tick
        </button>
        <button {...withKey("p")} onClick={() => move("partition", group.join(""))}>
          Split off the marked
        </button>
        <button {...withKey("h")} onClick={() => move("heal")}>
          Heal
        </button>
      </div>
      <div class="moves">
        <button {...withKey("s")} onClick={() => move("run", drawSeed())}>
          Run until stable
        </button>
        <button
          {...withKey("S")}
          onClick={() => setReply({ branch, text: "", showsSpread: true })}
        >{`Run ${runCount} times`}</button>
        <Switches {...props} />
      </div>
      <div role="status">
        <Prose text={status} />
        {reply?.branch === branch && reply.showsSpread && (
          <Spread
            branch={branch}
            onError={fail}
            onPick={(seed) => {
              move("run", seed);
              controls.current!.querySelector("button")!.focus();
            }}
          />
        )}
      </div>
      <SingleSteps {...props} />
    </div>
  );
}

interface MovesProps {
  readonly branch: Branch;
  /** The actions of {@link listNextSteps}. */
  readonly actions: readonly ClusterAction[];
  /** The member to which the keys apply. */
  readonly chosen: number;
  readonly move: (kind: Move["kind"], argument?: string | number) => void;
  readonly say: (text: string) => void;
}

interface MemberProps extends MovesProps {
  readonly name: string;
  readonly id: number;
  /** The members on one side of the next partition. */
  readonly group: readonly number[];
  readonly mark: (id: number) => void;
}

/** A button that does not apply keeps its place and the focus, and says why when it is pressed. */
function MemberMoves({ branch, actions, chosen, move, say, name, id, group, mark }: MemberProps) {
  const { setup, state } = getTip(branch);
  const { up, isolated, paused, advancing, node } = state.localStates[id - 1]!;
  function offer(kind: ClusterAction["kind"], text: string, key: keyof typeof moveKeys) {
    const index = actions.findIndex(
      (action) => action.member === id && action.kind === kind && !("link" in action),
    );
    let obstacle = kind === "propose" ? "knows no leader" : "cannot do that at this step";
    if (advancing) obstacle = "is still advancing its timer after a restart";
    if (paused !== undefined) obstacle = "is paused";
    if (awaitsDisk(node)) obstacle = "waits for its disk";
    if (!up && kind !== "restart") obstacle = "is down";
    const act = () => (index === -1 ? say(`${name} ${obstacle}.`) : move("step", index));
    return (
      <button {...withKey(key, id === chosen)} aria-disabled={index === -1} onClick={act}>
        {text}
      </button>
    );
  }
  const stop = node.disk ? offer("losePower", "loses power", "c") : offer("crash", "crashes", "c");
  const cut = setup.scenario.pauseTicks
    ? offer("pause", "is paused", "x")
    : offer("isolate", "is cut off", "x");
  return (
    <div
      class={id === chosen ? "moves chosen" : "moves"}
      role="group"
      aria-label={escapeInvisibleCharacters(name)}
    >
      <label>
        <input
          {...withKey("m", id === chosen)}
          type="checkbox"
          checked={group.includes(id)}
          onChange={() => mark(id)}
        />
        <Prose text={name} />
      </label>
      <button
        {...withKey("t", id === chosen)}
        aria-disabled={!up}
        onClick={() => move("timeout", id)}
      >
        times out
      </button>
      {up ? stop : offer("restart", "restarts", "c")}
      {isolated ? offer("heal", "reconnects", "x") : cut}
      {offer("propose", "gets a write", "r")}
    </div>
  );
}

const commonVariants = ["raft-basic", "etcd-3.1.4", "etcd-3.4", "etcd-3.6"];

function Switches({ branch, move }: MovesProps) {
  const { cluster, setup } = getTip(branch);
  const { name } = setup.variant;
  const hasPreVote = cluster.memberRules.every(({ preVote }) => preVote);
  return (
    <>
      <button
        {...withKey("v")}
        onClick={() => move(...choosePreVoteMove(branch))}
      >{`Turn PreVote ${hasPreVote ? "off" : "on"}`}</button>
      <select
        aria-label="Variant"
        value={name}
        onChange={({ currentTarget }) => move("release", currentTarget.value)}
      >
        {union([name], commonVariants)
          .sort()
          .map((option) => (
            <option key={option} value={option}>
              {escapeInvisibleCharacters(option)}
            </option>
          ))}
      </select>
    </>
  );
}

/** Words an action that has no button of its own, because few traces allow it. */
function describeRareAction(
  action: ClusterAction,
  members: readonly { name: string }[],
): string | null {
  const nameOf = (id: number): string => members[id - 1]!.name;
  if (action.kind === "read") return "gets a read";
  if (action.kind === "stallDisk") return "has its disk stall";
  if (action.kind === "restart" && action.writes)
    return `restarts after ${formatCountWithNoun(action.writes, "write")} of a step`;
  if (action.kind === "compact") return "compacts its log";
  if (action.kind === "transfer") return `hands over to ${nameOf(action.to)}`;
  if (action.kind === "change")
    return `gets "${formatChange(nameMembers(action.change, members))}"`;
  return action.kind === "heal" && action.link ? `regains ${nameOf(action.link.to)}` : null;
}

/** Offers to deliver or lose each message that can arrive next, and the rare actions. */
function SingleSteps({ branch, actions, chosen, move }: MovesProps) {
  const { members } = branch.trace;
  const nameOf = (id: number): string => members[id - 1]!.name;
  const summary = useRef<HTMLElement>(null);
  const losses = actions.filter((action) => action.kind === "lose");
  return (
    <details open={branch.trace.claim.kind === "walk"}>
      <summary
        ref={summary}
      >{`Single steps (${formatCountWithNoun(losses.length, "message")} in flight)`}</summary>
      {losses.map(({ message }) => {
        const key = messageKey(message);
        const named = toTraceMessage(message, members);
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
            <button {...withKey("a", message.to === chosen)} onClick={() => take("deliver")}>
              Deliver
            </button>
            <button {...withKey("l", message.to === chosen)} onClick={() => take("lose")}>
              Lose
            </button>
            {named.term ? `${text} (message term ${named.term})` : text}
          </div>
        );
      })}
      <div class="moves">
        {actions.map((action, i) => {
          const text = describeRareAction(action, members);
          return (
            text && (
              <button key={i} onClick={() => move("step", i)}>
                <Prose text={`${nameOf(action.member)} ${text}`} />
              </button>
            )
          );
        })}
      </div>
    </details>
  );
}
