/**
 * Recognizes what a run has brought about, from the answers alone. A command counts for nothing, since an adapter
 * may ignore it: a snapshot was taken if the log begins later, and a member was restarted if that has changed it.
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
import type { Observation, Run } from "#checker/real-code/run/run.ts";
import type { RemovableName } from "./features.ts";

/** What the earlier answers of a run have shown of one member. */
interface Past {
  state: MemberState;
  /** The last log that it has reported. A stalled member may hide its log for a while. */
  log: ReportedLog | undefined;
  /** Whether it is stalled, and nothing has shown that yet. */
  hasSilentStall: boolean;
  /** For how many more of its ticks a win counts as that of a transfer. */
  transferTicks: number;
}

/** An answer that changes its member. Unless it is to a tick or a delivery, it is enough that it sends something. */
export interface Effect extends Pick<
  Observation,
  "command" | "step" | "wasStalled" | "member" | "before" | "after"
> {
  readonly past: Readonly<Past>;
  /** That of each member, by its ID. */
  readonly pasts: readonly Readonly<Past>[];
}

/** Some libraries let the heir campaign only in its next tick. */
const maxTransferTicks = 2;

const isWin = ({ before, after }: Effect): boolean =>
  after.isLeader && (!before.isLeader || after.term !== before.term);
const isRestart = ({ command: order, step }: Effect): boolean => order.op === "restart" && step > 0;

function movesLogStart(effect: Effect): boolean {
  const [old, now] = [effect.past.log, effect.after.log];
  return old !== undefined && now !== undefined && now.first > old.first && !isRestart(effect);
}

/** A member that takes a snapshot of its own has had the entry with which its log then begins. */
function installsSnapshot(effect: Effect): boolean {
  if (!movesLogStart(effect)) return false;
  const { first, terms } = effect.after.log!;
  return reportedTermAt(effect.past.log!, first) !== terms[0] && effect.command.op !== "compact";
}

const countVoters = ({ voters }: MemberState): number | undefined => voters?.length;
const countLearners = ({ learners }: MemberState): number => learners?.length ?? 0;

/** The things that a screen counts. Writes and reads are counted from what clients have seen. */
export const exerciseTests = {
  elections: isWin,
  // An adapter that ignores a restart may still end the stall.
  restarts: (effect) => isRestart(effect) && !effect.wasStalled,
  snapshots: (effect) => movesLogStart(effect) && !installsSnapshot(effect),
  membershipChanges: ({ before, after }) =>
    before.isLeader && countVoters(after) !== countVoters(before),
  learners: ({ before, after }) => before.isLeader && countLearners(after) > countLearners(before),
  transfers: (effect) => isWin(effect) && effect.past.transferTicks > 0,
  stalls: ({ command: order, past }) =>
    past.hasSilentStall && ["sync", "finish"].includes(order.op),
  jobs: ({ command: order }) => order.op === "finish" || order.op === "fail",
} satisfies Record<string, (effect: Effect) => boolean>;

interface RiskySituation {
  readonly name: string;
  /** Without these it cannot come about, or cannot be seen. */
  readonly needs?: readonly RemovableName[];
  readonly field?: OptionalField;
  /** Whether it can come about in a cluster of one member. */
  readonly isLocal?: true;
  readonly test: (effect: Effect) => boolean;
}

/** Where the bugs of mature libraries are. A clean search names those that it has never seen. */
export const riskySituations: readonly RiskySituation[] = [
  {
    name: "a new leader while the old one still leads",
    test: (effect) =>
      isWin(effect) && effect.pasts.some(({ state }, id) => id !== effect.member && state.isLeader),
  },
  {
    name: "a member whose entries are overwritten",
    field: "log",
    test: (effect) => {
      const [old, now] = [effect.past.log, effect.after.log];
      if (!old || !now || old === now || old.first !== now.first || isRestart(effect)) return false;
      return findLastAgreedIndex(old, now) < lastIndexOf(old);
    },
  },
  { name: "a snapshot that arrives", needs: ["compact"], field: "log", test: installsSnapshot },
  {
    name: "a restart that loses a leader's entry, which a follower has",
    needs: ["restart", "stall"],
    field: "log",
    test: (effect) => {
      const { before, after, member, pasts } = effect;
      if (!isRestart(effect) || !before.isLeader || after.log === undefined) return false;
      const next = lastIndexOf(after.log) + 1;
      return pasts.some(
        ({ log }, id) => id !== member && log && reportedTermAt(log, next) === before.term,
      );
    },
  },
  {
    name: "a restart with a job pending",
    needs: ["restart", "finish"],
    isLocal: true,
    test: (effect) => isRestart(effect) && effect.before.jobs.length > 0,
  },
  {
    name: "a job that ends before an older one",
    needs: ["finish"],
    isLocal: true,
    test: ({ command: order, before }) => order.op === "finish" && order.arg !== before.jobs[0]?.id,
  },
  {
    name: "a job that fails",
    needs: ["fail"],
    isLocal: true,
    test: ({ command: order }) => order.op === "fail",
  },
  {
    name: "a learner that is promoted",
    needs: ["addLearner", "add"],
    test: ({ before, after }) => before.learners?.some((id) => after.voters?.includes(id)) === true,
  },
  {
    name: "a leader that removes itself",
    needs: ["remove"],
    test: ({ member, before, after }) =>
      before.isLeader && after.voters !== before.voters && after.voters?.includes(member) === false,
  },
  {
    name: "an election while the voters disagree on who votes",
    needs: ["remove"],
    test: (effect) => {
      const { after, pasts } = effect;
      const disagrees = (id: number): boolean =>
        pasts[id]?.state.voters?.length !== countVoters(after);
      return isWin(effect) && after.voters?.some(disagrees) === true;
    },
  },
];

/** Calls `visit` for each effect of a run. */
export function visitEffects(
  { members, observations }: Run,
  visit: (effect: Effect) => void,
): void {
  const pasts = [0, ...members].map((): Past => ({
    state: unstartedState,
    log: undefined,
    hasSilentStall: false,
    transferTicks: 0,
  }));
  for (const observation of observations) {
    const { command: order, step, wasStalled, member, before, after, sent } = observation;
    const past = pasts[member]!;
    const isRoutine = order.op === "tick" || order.op === "deliver";
    if (after !== before || (sent.length > 0 && !isRoutine)) {
      visit({ command: order, step, wasStalled, member, before, after, past, pasts });
      if (order.op === "finish") past.hasSilentStall = false;
    }

    past.state = after;
    past.log = after.log ?? past.log;
    if (order.op === "stall") past.hasSilentStall = true;
    if (order.op === "sync" || order.op === "restart") past.hasSilentStall = false;
    if (order.op === "tick") past.transferTicks -= 1;
    if (order.step?.op === "timeout" || after.isLeader) past.transferTicks = 0;
    if (order.op === "transfer" && before.isLeader && order.arg !== member)
      pasts[order.arg]!.transferTicks = maxTransferTicks + 1;
  }
}
