/**
 * The moves in the menu of one member. Each completes a sentence that begins with its name: "crashes",
 * "is isolated", "receives S2's vote request (term 3)".
 */

import type { ClusterAction } from "#model/cluster/actions.ts";
import { awaitsDisk } from "#model/cluster/faults/power-loss.ts";
import type { Member } from "#model/cluster/member.ts";
import { nameMembers } from "#traces/format/member-names.ts";
import { toTraceMessage } from "#traces/format/record.ts";
import { Prose } from "#traces/render/html/page-helpers.tsx";
import { nameMessage } from "#traces/render/messages.ts";
import { formatChange } from "#traces/render/values.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";
import { getTip, type Branch } from "./branch.ts";
import { withKey, type Shortcut } from "./keys.tsx";
import type { Session } from "./session.ts";

interface MemberProps {
  readonly session: Session;
  /** The branch up to the step that a move would follow. */
  readonly branch: Branch;
  /** The actions of `listNextSteps(branch)`. A move names one by its index. */
  readonly actions: readonly ClusterAction[];
  readonly id: number;
  /** Whether the keys apply to this member. */
  readonly hasKeys: boolean;
}

interface PartitionProps {
  /** The members on one side of the next partition. */
  readonly marked: readonly number[];
  readonly onToggleMark: () => void;
}

/** The moves that every member's menu has, whether or not they are possible. */
export function CommonMoves({ marked, onToggleMark, ...props }: MemberProps & PartitionProps) {
  const { session, branch, id, hasKeys } = props;
  const { setup, state } = getTip(branch);
  const member = state.localStates[id - 1]!;
  return (
    <>
      <ActionButton {...props} {...chooseCrashOffer(member)} />
      <ActionButton
        {...props}
        {...chooseIsolationOffer(member, Boolean(setup.scenario.pauseTicks))}
      />
      <ActionButton {...props} kind="propose" text="receives a write" shortcut="write" />
      <button
        {...withKey("timeOut", hasKeys)}
        hidden={member.up && member.node.role === "leader"}
        aria-disabled={!member.up}
        onClick={() => session.move("timeout", id)}
      >
        times out
      </button>
      <label>
        <input
          {...withKey("mark", hasKeys)}
          type="checkbox"
          checked={marked.includes(id)}
          onChange={onToggleMark}
        />
        is marked for a partition
      </label>
      <button {...withKey("partition")} onClick={() => session.move("partition", marked.join(""))}>
        Split off the marked members
      </button>
    </>
  );
}

interface Offer {
  readonly kind: ClusterAction["kind"];
  readonly text: string;
  readonly shortcut: Shortcut;
}

function chooseCrashOffer({ up, node }: Member): Offer {
  if (!up) return { kind: "restart", text: "restarts", shortcut: "crash" };
  if (node.disk) return { kind: "losePower", text: "loses power", shortcut: "crash" };
  return { kind: "crash", text: "crashes", shortcut: "crash" };
}

function chooseIsolationOffer({ isolated }: Member, hasPauses: boolean): Offer {
  if (isolated) return { kind: "heal", text: "reconnects", shortcut: "isolate" };
  if (hasPauses) return { kind: "pause", text: "is paused", shortcut: "isolate" };
  return { kind: "isolate", text: "is isolated", shortcut: "isolate" };
}

/** A button that does not apply keeps its place and the focus, and says why when it is pressed. */
function ActionButton(props: MemberProps & Offer) {
  const { session, branch, actions, id, hasKeys, kind, text, shortcut } = props;
  const index = actions.findIndex(
    (action) => action.member === id && action.kind === kind && !("link" in action),
  );
  const isPossible = index !== -1;

  function act(): void {
    const { name } = branch.trace.members[id - 1]!;
    const member = getTip(branch).state.localStates[id - 1]!;
    if (isPossible) session.move("step", index);
    else session.say(`${name} ${explainRefusal(member, kind)}.`);
  }
  return (
    <button {...withKey(shortcut, hasKeys)} aria-disabled={!isPossible} onClick={act}>
      {text}
    </button>
  );
}

function explainRefusal({ up, paused, advancing, node }: Member, kind: Offer["kind"]): string {
  if (!up && kind !== "restart") return "is down";
  if (awaitsDisk(node)) return "waits for its disk";
  if (paused !== undefined) return "is paused";
  if (advancing) return "is still advancing its timer after a restart";
  return kind === "propose" ? "knows no leader" : "cannot do that at this step";
}

const messageShortcuts: Partial<Record<ClusterAction["kind"], Shortcut>> = {
  deliver: "deliverOne",
  lose: "loseOne",
};

/** The moves that are listed only while they are possible, such as to deliver or lose a message. */
export function OccasionalMoves({ session, branch, actions, id, hasKeys }: MemberProps) {
  const texts = actions.map((action) =>
    action.member === id ? describeAction(action, branch) : null,
  );
  return actions.map(({ kind }, index) => {
    const text = texts[index];
    // The model lists an action once for each of its outcomes, such as the timeouts that it may draw.
    if (!text || text === texts[index - 1]) return null;
    const shortcut = messageShortcuts[kind];
    const attributes = shortcut && withKey(shortcut, hasKeys);
    return (
      <button key={index} {...attributes} onClick={() => session.move("step", index)}>
        <Prose text={text} />
      </button>
    );
  });
}

/** Any other action is a compile error until `describeAction` handles it, so that the menu cannot miss a fault. */
type KindWithoutOccasionalMove =
  // These are common moves.
  | ("crash" | "losePower" | "isolate" | "cut" | "pause" | "propose")
  // These happen as time passes (see scheduler.ts).
  | (
      | "tick"
      | "advance"
      | "peersConnect"
      | "resume"
      | "resumeApply"
      | "reportSnapshot"
      | "notice"
      | "missedTick"
    )
  // These occur only in a recorded trace.
  | ("duplicate" | "retryRead" | "pauseApply" | "stopFaults");

/** Describes an occasional move, or returns null if the action is not one. */
function describeAction(action: ClusterAction, { trace: { members } }: Branch): string | null {
  const nameOf = (id: number): string => members[id - 1]!.name;
  switch (action.kind) {
    case "deliver":
    case "lose": {
      const verb = action.kind === "lose" ? "misses" : "receives";
      const message = toTraceMessage(action.message, members);
      const term = message.term ? ` (term ${message.term})` : "";
      return `${verb} ${message.from}'s ${nameMessage(message)}${term}`;
    }
    case "input": {
      const subject = action.peer ? `about ${nameOf(action.peer)}` : "";
      return `receives ${action.name} ${action.value ?? ""} ${subject}`;
    }
    case "read":
      return "receives a read";
    case "stallDisk":
      return "has its disk stall";
    case "restart":
      if (!action.writes) return null;
      return `restarts after ${formatCountWithNoun(action.writes, "write")} of a step`;
    case "compact":
      return action.index ? `compacts its log up to entry ${action.index}` : "compacts its log";
    case "transfer":
      return `transfers its leadership to ${nameOf(action.to)}`;
    case "change":
      return `is asked for the membership change "${formatChange(nameMembers(action.change, members))}"`;
    case "heal":
      return action.link ? `regains its link to ${nameOf(action.link.to)}` : null;
    default:
      action.kind satisfies KindWithoutOccasionalMove;
      return null;
  }
}
