/**
 * Recognizes what really happened in a run, for the coverage in the summary.
 *
 * We cannot count commands, because an adapter or a library may ignore them. So we look only at the
 * responses. For example, a snapshot was taken if a member's log now starts at a later index, and a
 * restart happened if it changed the member's state.
 */

import {
  findLastAgreedIndex,
  lastIndexOf,
  reportedTermAt,
  unstartedState,
  type MemberState,
  type ReportedLog,
} from "#checker/real-code/run/member-state.ts";
import type { OptionalField } from "#checker/real-code/run/properties.ts";
import type { Observation } from "#checker/real-code/run/observation.ts";
import type { Run } from "#checker/real-code/run/run.ts";
import { isRestartOp } from "#checker/real-code/run/schedule.ts";
import type { RemovableName } from "./features.ts";

/** What the earlier responses of a run have shown about one member. */
interface MemberHistory {
  state: MemberState;
  /** The last log that it has reported. A stalled member may hide its log for a while. */
  log: ReportedLog | undefined;
  /** True if the member is stalled, but no pending work has shown yet that the stall has an effect. */
  hasSilentStall: boolean;
  /**
   * If the member wins an election within this many ticks, we attribute that to a leadership
   * transfer.
   */
  transferTicks: number;
}

/**
 * A response that shows an effect: the member's state changed, or a command other than a tick or a
 * delivery made it send a message.
 */
export interface Effect extends Pick<
  Observation,
  "command" | "step" | "wasStalled" | "member" | "before" | "after"
> {
  readonly history: Readonly<MemberHistory>;
  /** The history of every member, indexed by its ID. */
  readonly histories: readonly Readonly<MemberHistory>[];
}

/** Some libraries let the transferee campaign only in its next tick. */
const maxTransferTicks = 2;

const isWin = ({ before, after }: Effect): boolean =>
  after.isLeader && (!before.isLeader || after.term !== before.term);
const isRestart = ({ command, step }: Effect): boolean => isRestartOp(command.op) && step > 0;

function movesLogStart(effect: Effect): boolean {
  const [old, now] = [effect.history.log, effect.after.log];
  return old !== undefined && now !== undefined && now.first > old.first && !isRestart(effect);
}

/**
 * Tells a snapshot from the leader from a member's own: after its own, its log starts with an entry
 * that it already had.
 */
function installsSnapshot(effect: Effect): boolean {
  if (!movesLogStart(effect)) return false;
  const { first, terms } = effect.after.log!;
  return reportedTermAt(effect.history.log!, first) !== terms[0] && effect.command.op !== "compact";
}

const countVoters = ({ voters }: MemberState): number | undefined => voters?.length;
const countLearners = ({ learners }: MemberState): number => learners?.length ?? 0;

/**
 * Recognizes each activity that the summary counts. Writes and reads are counted elsewhere, from
 * the clients' results.
 */
export const activityTests = {
  elections: isWin,
  // A restart also ends a stall, which changes the state even if the adapter does not really
  // restart.
  restarts: (effect) => isRestart(effect) && !effect.wasStalled,
  snapshots: (effect) => movesLogStart(effect) && !installsSnapshot(effect),
  membershipChanges: ({ before, after }) =>
    before.isLeader && countVoters(after) !== countVoters(before),
  learners: ({ before, after }) => before.isLeader && countLearners(after) > countLearners(before),
  transfers: (effect) => isWin(effect) && effect.history.transferTicks > 0,
  stalls: ({ command, history }) =>
    history.hasSilentStall && ["sync", "finish"].includes(command.op),
  jobs: ({ command }) => command.op === "finish" || command.op === "fail",
} satisfies Record<string, (effect: Effect) => boolean>;

interface RiskySituation {
  readonly name: string;
  /** The features without which the situation cannot occur. */
  readonly needs?: readonly RemovableName[];
  /** The optional field of the responses without which we cannot see it. */
  readonly field?: OptionalField;
  /** Set this if the situation can occur in a cluster of one member. */
  readonly isLocal?: true;
  readonly test: (effect: Effect) => boolean;
}

/**
 * Situations in which mature libraries have had bugs. The summary lists those that a search never
 * reached.
 */
export const riskySituations: readonly RiskySituation[] = [
  {
    name: "a new leader is elected while the old one still leads",
    test: (effect) =>
      isWin(effect) &&
      effect.histories.some(({ state }, id) => id !== effect.member && state.isLeader),
  },
  {
    name: "a member's log entries are overwritten",
    field: "log",
    test: (effect) => {
      const [old, now] = [effect.history.log, effect.after.log];
      if (!old || !now || old === now || old.first !== now.first || isRestart(effect)) return false;
      return findLastAgreedIndex(old, now) < lastIndexOf(old);
    },
  },
  {
    name: "a member installs a snapshot from the leader",
    needs: ["compact"],
    field: "log",
    test: installsSnapshot,
  },
  {
    name: "a leader restarts and loses a log entry that a follower already has",
    needs: ["restart", "stall"],
    field: "log",
    test: (effect) => {
      const { before, after, member, histories } = effect;
      if (!isRestart(effect) || !before.isLeader || after.log === undefined) return false;
      const next = lastIndexOf(after.log) + 1;
      return histories.some(
        ({ log }, id) => id !== member && log && reportedTermAt(log, next) === before.term,
      );
    },
  },
  {
    name: "a member restarts while a background job is pending",
    needs: ["restart", "finish"],
    isLocal: true,
    test: (effect) => isRestart(effect) && effect.before.jobs.length > 0,
  },
  {
    name: "a background job finishes before an older one",
    needs: ["finish"],
    isLocal: true,
    test: ({ command, before }) => command.op === "finish" && command.arg !== before.jobs[0]?.id,
  },
  {
    name: "a background job fails",
    needs: ["fail"],
    isLocal: true,
    test: ({ command }) => command.op === "fail",
  },
  {
    name: "a learner is promoted",
    needs: ["addLearner", "add"],
    test: ({ before, after }) => before.learners?.some((id) => after.voters?.includes(id)) === true,
  },
  {
    name: "a leader removes itself",
    needs: ["remove"],
    test: ({ member, before, after }) =>
      before.isLeader && after.voters !== before.voters && after.voters?.includes(member) === false,
  },
  {
    name: "a leader is elected while the members disagree about the voters",
    needs: ["remove"],
    test: (effect) => {
      const { after, histories } = effect;
      const disagrees = (id: number): boolean =>
        histories[id]?.state.voters?.length !== countVoters(after);
      return isWin(effect) && after.voters?.some(disagrees) === true;
    },
  },
];

/** Calls `visit` for each effect of a run. */
export function visitEffects(
  { members, observations }: Run,
  visit: (effect: Effect) => void,
): void {
  const histories = [0, ...members].map((): MemberHistory => ({
    state: unstartedState,
    log: undefined,
    hasSilentStall: false,
    transferTicks: 0,
  }));
  for (const observation of observations) {
    const { command, step, wasStalled, member, before, after, sent } = observation;
    const history = histories[member]!;
    const isRoutine = command.op === "tick" || command.op === "deliver";
    if (after !== before || (sent.length > 0 && !isRoutine)) {
      visit({ command, step, wasStalled, member, before, after, history, histories });
      if (command.op === "finish") history.hasSilentStall = false;
    }

    history.state = after;
    history.log = after.log ?? history.log;
    if (command.op === "stall") history.hasSilentStall = true;
    if (command.op === "sync" || isRestartOp(command.op)) history.hasSilentStall = false;
    if (command.op === "tick") history.transferTicks -= 1;
    if (command.step?.op === "timeout" || after.isLeader) history.transferTicks = 0;
    if (command.op === "transfer" && before.isLeader && command.arg !== member)
      histories[command.arg]!.transferTicks = maxTransferTicks + 1;
  }
}
