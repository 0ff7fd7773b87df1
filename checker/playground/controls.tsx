/** The controls with which a reader continues an execution from the selected step. */

import { attempt, mapValues, union, xor } from "es-toolkit";
import { useMemo, useState } from "preact/hooks";

import type { ClusterAction } from "#model/cluster/actions.ts";
import { nameMembers } from "#traces/format/member-names.ts";
import { toTraceMessage } from "#traces/format/record.ts";
import { escapeInvisibleCharacters } from "#traces/render/html/page-data.ts";
import { Prose, useKeyboardShortcuts } from "#traces/render/html/page-helpers.tsx";
import { nameMessage } from "#traces/render/messages.ts";
import { formatChange } from "#traces/render/values.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { getTip, type Branch } from "./branch.ts";
import { moveKeys, withKey } from "./keys.tsx";
import { choosePreVoteMove, listNextSteps, type Move } from "./moves.ts";
import { savePage, saveTrace } from "./save.ts";
import { awaitsDisk } from "#model/cluster/power-loss.ts";

export const describeFailure = (error: unknown): string =>
  error instanceof UsageError ? error.message : `The model failed: ${String(error)}`;

interface StepFieldProps {
  readonly count: number;
  readonly onChange: (count: number) => void;
}

/** Shows how many steps have been taken. Time pauses while the reader types another number. */
export const StepField = ({ count, onChange }: StepFieldProps) => (
  <label>
    {"Step "}
    <input
      {...withKey("g")}
      type="number"
      min={0}
      value={count}
      onFocus={() => onChange(count)}
      onChange={({ currentTarget }) => onChange(Math.trunc(currentTarget.valueAsNumber) || 0)}
      onKeyDown={({ key }) => {
        if (key === "Enter" || key === "Escape")
          document.querySelector<HTMLElement>(".timeline")!.focus();
      }}
    />
  </label>
);

interface Commands {
  readonly move: (kind: Move["kind"], argument?: string | number) => void;
  readonly say: (text: string) => void;
  /** Puts what has been played into the URL, and returns it. */
  readonly commit: () => Branch;
  readonly compare: () => void;
  readonly startOver: () => void;
}

/** Closes the menu in which a button was pressed, so that it does not cover the result. */
function closeMenu({ target }: Event): void {
  (target as Element).closest("button")?.closest<HTMLElement>(":popover-open")?.hidePopover();
}

/** Returns the menus of the moves that can follow a branch, and binds their keys. */
export function useMoveMenus(branch: Branch | null, commands: Commands) {
  const { move, say, commit } = commands;
  const [error, steps] = useMemo(() => attempt(() => branch && listNextSteps(branch)), [branch]);
  // The keys apply to the first member until a digit chooses one, which is then underlined.
  const [digit, choose] = useState<number>();
  const chosen = digit ?? 1;
  const [group, setGroup] = useState<readonly number[]>([]);
  const mark = (id: number): void => setGroup(xor(group, [id]));
  const members = branch?.trace.members ?? [];
  function press(key: string): void {
    const control = document.querySelector<HTMLElement>(`[aria-keyshortcuts="${key}"]`);
    if (control?.matches("[type=number]")) (control as HTMLInputElement).select();
    else if (control) control.click();
    else if ("al".includes(key)) say(`No message can arrive at ${members[chosen - 1]?.name}.`);
  }
  useKeyboardShortcuts({
    ...Object.fromEntries(members.map((_, i) => [i + 1, () => choose(i + 1)])),
    ...mapValues(moveKeys, (_, key) => () => press(key)),
  });
  if (branch === null) return {};
  const actions = steps?.map(({ action }) => action) ?? [];
  const memberMenus = members.map(({ name }, i) => {
    const props = { branch, actions, chosen, move, say, name, id: i + 1, group, mark };
    return (
      <div key={name} class={i + 1 === digit ? "chosen" : ""} onClickCapture={closeMenu}>
        {steps === null && <Prose text={describeFailure(error)} />}
        <MemberMoves {...props} />
        <SingleSteps {...props} />
      </div>
    );
  });
  const saveAsTrace = () => void saveTrace(commit()).catch(describeFailure).then(say);
  function saveAsPage(): void {
    commit();
    say(savePage());
  }
  const menu = (
    <div onClickCapture={closeMenu}>
      <button {...withKey("d")} onClick={() => move("deliver")}>
        Deliver everything
      </button>
      <button {...withKey("h")} onClick={() => move("heal")}>
        Heal every link
      </button>
      <Switches {...{ branch, move }} />
      <button {...withKey("s")} onClick={commands.compare}>
        Compare runs with and without PreVote
      </button>
      <button onClick={commands.startOver}>Start over</button>
      <button onClick={saveAsPage}>Save page</button>
      <button onClick={saveAsTrace}>Save trace</button>
      <button popovertarget="help">Keys (?)</button>
    </div>
  );
  return { memberMenus, menu };
}

interface MemberProps extends Pick<Commands, "move" | "say"> {
  readonly branch: Branch;
  /** The actions of {@link listNextSteps}. */
  readonly actions: readonly ClusterAction[];
  /** The member to which the keys apply. */
  readonly chosen: number;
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
    <>
      {up ? stop : offer("restart", "restarts", "c")}
      {isolated ? offer("heal", "reconnects", "x") : cut}
      {offer("propose", "gets a write", "r")}
      <button
        {...withKey("t", id === chosen)}
        hidden={up && node.role === "leader"}
        aria-disabled={!up}
        onClick={() => move("timeout", id)}
      >
        times out
      </button>
      <label>
        <input
          {...withKey("m", id === chosen)}
          type="checkbox"
          checked={group.includes(id)}
          onChange={() => mark(id)}
        />
        is marked for a partition
      </label>
      <button {...withKey("p")} onClick={() => move("partition", group.join(""))}>
        Split off the marked
      </button>
    </>
  );
}

const commonVariants = ["raft-basic", "etcd-3.1.4", "etcd-3.4", "etcd-3.6"];

function Switches({ branch, move }: Pick<MemberProps, "branch" | "move">) {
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

/** Words an action that is offered only while it is possible, or returns null if it is not offered. */
function describeAction(action: ClusterAction, { trace: { members } }: Branch): string | null {
  const nameOf = (id: number): string => members[id - 1]!.name;
  if (action.kind === "deliver" || action.kind === "lose") {
    const message = toTraceMessage(action.message, members);
    const term = message.term ? ` (term ${message.term})` : "";
    return `${action.kind === "lose" ? "misses" : "gets"} ${message.from}'s ${nameMessage(message)}${term}`;
  }
  if (action.kind === "input")
    return `gets ${action.name} ${action.value ?? ""} ${action.peer ? `about ${nameOf(action.peer)}` : ""}`;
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

/** Offers a member's rare actions, and to deliver or lose each message that can arrive there next. */
function SingleSteps({ branch, actions, chosen, move, id }: MemberProps) {
  const texts = actions.map((action) => action.member === id && describeAction(action, branch));
  return texts.map((text, i) => {
    // An action is listed once for each of its outcomes, such as the timeouts that it may draw.
    if (!text || text === texts[i - 1]) return null;
    const { kind } = actions[i]!;
    const key =
      (kind === "deliver" || kind === "lose") &&
      withKey(kind === "lose" ? "l" : "a", id === chosen);
    return (
      <button key={i} {...key} onClick={() => move("step", i)}>
        <Prose text={text} />
      </button>
    );
  });
}
