/**
 * Proves invariants about whole histories from rules about single steps.
 *
 * "No member votes twice in a term" refers to the past. A search could keep every vote in its states,
 * but would then have far more of them. Instead it tests that no step lowers a term (`keepsTerm`), and
 * that each vote is recorded and never forgotten (`recordsVotes`). If every step obeys both rules, the
 * invariant follows.
 *
 * The rules are stronger than the invariants. So a broken rule is not a violation. It only means that
 * this proof does not apply, and history-search.ts must then search the histories.
 *
 * ## Soundness
 *
 * This is the proof of Raft §5.2 to §5.4. It assumes that the search has also run each invariant's
 * `checkState` and `checkTransition`.
 *
 * - VoteOncePerTerm follows from `keepsTerm` and `recordsVotes`, as above.
 * - LeaderAppendOnly. A member leads a term only once (`campaignsOnce`), so single steps cover all of
 *   its leadership.
 * - ElectionSafety. A leader has the votes of a majority of the initial voters
 *   (`needsMajorityOfVotes`), and two majorities share a voter. If the initial state shows that a term
 *   had a leader, no majority is free to vote in that term (`startsIntact`, `refusesLedTerm`).
 * - LogMatching. Only the one leader of a term creates its entries, each at a new index. Every other
 *   log or message copies an entry together with its predecessor (`copiesEntries`).
 * - LeaderCompleteness. An entry is first committed by a leader, together with an entry of the leader's
 *   term that a majority has acknowledged (`commitsByMajority`, `reportsTruly`). Take the first later
 *   leader that lacks the entry. One of its voters had acknowledged the entry, and has kept it, since
 *   only a leader's conflicting entry can replace it (`dropsOnlyReplaced`). That voter grants its vote
 *   only to a log that is as up to date (`votesForLaterLog`), which then has the entry too.
 * - StateMachineSafety and CommittedEntriesSurvive. A member commits or replaces entries only as the
 *   leader of its term has them, and that leader has all that was committed before. Neither argument
 *   reads an old commit index, so a restart may forget it.
 */

import { listVotes } from "#checker/core/properties/invariants.ts";
import * as invariants from "#checker/core/properties/invariants.ts";
import { findFirstLogConflict, findMissingEntry } from "#checker/core/properties/log-comparison.ts";
import {
  hasFalseAcknowledgment,
  mayStartInconsistent,
} from "#model/cluster/scenarios/inconsistent-start.ts";
import type { Scenario } from "#model/cluster/scenarios/scenarios.ts";
import { noNode, type NodeId } from "#model/raft/ids.ts";
import { isLogAtLeastAsUpToDate, lastIndex, lastTerm, logTermAt } from "#model/raft/log.ts";
import type { Message } from "#model/raft/message.ts";
import type { LogEntryRun, NodeState, RaftLog } from "#model/raft/node.ts";
import { quorumSize } from "#model/raft/quorum.ts";

/** One member's step, which may also be a crash or a compaction. */
export interface MonitoredStep {
  readonly before: NodeState;
  readonly received: Message | undefined;
  readonly after: NodeState;
  readonly sent: readonly Message[];
}

/** A fact that the search tests, and on which the proof of an invariant relies. */
export interface Assumption {
  /** Describes its failure for the user, as in "a term decreases". */
  readonly otherwise: string;
}

export interface StepRule extends Assumption {
  /**
   * Tests one step against the rule.
   *
   * @param voters - The initial voters, even if the membership has changed since.
   */
  readonly isObeyed: (step: MonitoredStep, voters: readonly NodeId[]) => boolean;
}

export const becomesLeader = ({
  before,
  after,
}: Pick<MonitoredStep, "before" | "after">): boolean =>
  after.role === "leader" && (before.role !== "leader" || before.term !== after.term);

/** Tests whether a member is the leader of its final term, either before or after a step. */
const actsAsLeader = ({ before, after }: MonitoredStep): boolean =>
  after.role === "leader" || (before.role === "leader" && before.term === after.term);

const isMajority = (voters: readonly NodeId[], isCounted: (id: NodeId) => boolean): boolean =>
  voters.filter(isCounted).length >= quorumSize(voters.length);

const carriesEntries = ({ type }: Message): boolean => type === "MsgApp" || type === "MsgSnap";

/** Returns the part of the sender's log that a message carries: its entries, and the one before them. */
const toLog = ({ logTerm, index, entries }: Message): RaftLog => ({
  base: { term: logTerm, last: index },
  runs: entries,
});

const isPartOf = (log: RaftLog, message: Message): boolean =>
  log.base.last <= message.index && findMissingEntry(log, toLog(message)) === null;

/** Tests whether a step removes or replaces an entry. Compaction does not count. */
const losesEntry = ({ before, after }: MonitoredStep): boolean =>
  findMissingEntry(after.log, before.log) !== null;

/** Returns the first index at which a step adds or replaces an entry, or null. */
const findFirstNewIndex = ({ before, after }: MonitoredStep): number | null =>
  findMissingEntry(before.log, after.log);

/** Returns the received message, if its term is the member's term after the step. */
const findCurrentMessage = ({ received, after }: MonitoredStep): Message | undefined =>
  received?.term === after.term ? received : undefined;

const isAcceptance = (message: Message | undefined, type: Message["type"]): message is Message =>
  message?.type === type && !message.reject;

/**
 * Returns the index up to which the received append or snapshot proves the log to match the leader's,
 * or 0.
 */
function findVerifiedIndex(step: MonitoredStep): number {
  const message = findCurrentMessage(step);
  if (message === undefined || !carriesEntries(message)) return 0;
  const [offered, { log }] = [toLog(message), step.after];
  const end = Math.min(lastIndex(offered), lastIndex(log));
  const overlaps = end >= Math.max(message.index, log.base.last);
  return overlaps && findFirstLogConflict(log, offered, end) === undefined ? end : 0;
}

/**
 * Returns the index up to which member `id` has acknowledged the log of the leader that takes this
 * step.
 */
function findAcknowledgedIndex(step: MonitoredStep, id: NodeId): number {
  const { before, after } = step;
  if (id === after.id) return lastIndex(after.log);
  const wasLeader = before.role === "leader" && before.term === after.term;
  const known = wasLeader ? (before.progress.find((peer) => peer.id === id)?.match ?? 0) : 0;
  const message = findCurrentMessage(step);
  const isNew = isAcceptance(message, "MsgAppResp") && message.from === id;
  return isNew ? Math.max(known, message.index) : known;
}

export const keepsTerm: StepRule = {
  otherwise: "a term decreases",
  isObeyed: ({ before, after }) => after.term >= before.term,
};

export const recordsVotes: StepRule = {
  otherwise: "a member does not keep a record of its vote",
  isObeyed(step) {
    const { term, vote } = step.after;
    const isKept = term !== step.before.term || [noNode, vote].includes(step.before.vote);
    return isKept && listVotes(step).every((cast) => cast.term === term && cast.vote === vote);
  },
};

export const campaignsOnce: StepRule = {
  otherwise: "a member becomes a candidate or a leader without a new term",
  isObeyed: ({ before, after: { term, role } }) =>
    term > before.term ||
    (role !== "candidate" && role !== "leader") ||
    before.role === role ||
    before.role === "candidate",
};

export const needsMajorityOfVotes: StepRule = {
  otherwise: "a member leads without the votes of a majority of the initial voters",
  isObeyed(step, voters) {
    const { before, after } = step;
    if (after.role !== "candidate" && !becomesLeader(step)) return true;
    const tally = before.role === "candidate" && before.term === after.term ? before.votes : [];
    const message = findCurrentMessage(step);
    const hasVoted = (id: NodeId): boolean =>
      (id === after.id && id === after.vote) ||
      (isAcceptance(message, "MsgVoteResp") && message.from === id) ||
      tally.some(({ from, granted }) => from === id && granted);
    if (after.role === "leader") return isMajority(voters, hasVoted);
    return after.votes.every(({ from, granted }) => !granted || hasVoted(from));
  },
};

/**
 * An initial state need not record the votes that elected a leader. So a member with an entry of its
 * current term must not vote in that term, just as if it had recorded a vote.
 */
export const refusesLedTerm: StepRule = {
  otherwise: "a member may vote in a term of which it has had an entry",
  isObeyed(step) {
    const { before, after } = step;
    if (after.term !== before.term || lastTerm(before.log) !== before.term) return true;
    return lastTerm(after.log) === after.term && listVotes(step).length === 0;
  },
};

export const copiesEntries: StepRule = {
  otherwise: "an entry is neither appended by its leader nor copied from another log",
  isObeyed(step) {
    const { before, received, after, sent } = step;
    const { log } = after;
    const sendsOnlyItsLog = sent.every(
      (message) => !carriesEntries(message) || isPartOf(log, message),
    );
    if (!sendsOnlyItsLog) return false;
    if (log === before.log) return true;

    // Compacted entries never return, and neither a leader nor a candidate loses an entry.
    if (log.base.last < before.log.base.last) return false;
    if (losesEntry(step) && (after.role === "leader" || after.role === "candidate")) return false;

    const firstNew = findFirstNewIndex(step);
    if (firstNew === null) return true;

    // A leader only appends, and only in its own term.
    if (actsAsLeader(step)) {
      const isOldOrOwn = ({ term, last }: LogEntryRun): boolean =>
        last < firstNew || term === after.term;
      return !losesEntry(step) && log.base.last < firstNew && log.runs.every(isOldOrOwn);
    }

    // Any other member takes the new entries from a message that also names their predecessor.
    if (received === undefined || !carriesEntries(received)) return false;
    const hasPredecessor = received.index <= Math.max(firstNew - 1, log.base.last);
    return hasPredecessor && findMissingEntry(toLog(received), log) === null;
  },
};

export const dropsOnlyReplaced: StepRule = {
  otherwise: "a member drops entries that its leader has not replaced",
  isObeyed(step) {
    const { before, after, sent } = step;
    const isFromLeader = ({ term }: Message): boolean => term === after.term && actsAsLeader(step);
    if (sent.some((message) => carriesEntries(message) && !isFromLeader(message))) return false;
    if (after.log === before.log) return true;
    // With `copiesEntries`, a log that gains an entry is then a prefix of its leader's.
    if (findFirstNewIndex(step) !== null)
      return actsAsLeader(step) || findCurrentMessage(step) !== undefined;
    return !losesEntry(step);
  },
};

/**
 * The election restriction (Raft §5.4.1): a vote goes only to a candidate whose log is at least as up
 * to date.
 */
export const votesForLaterLog: StepRule = {
  otherwise: "a member votes for a candidate whose log may be behind its own",
  isObeyed(step) {
    const { log } = step.after;
    const request = findCurrentMessage(step);
    return step.sent.every((message) => {
      if (message.type === "MsgVote") return isPartOf(log, message);
      if (!isAcceptance(message, "MsgVoteResp")) return true;
      const isRequested = request?.type === "MsgVote" && request.from === message.to;
      return isRequested && isLogAtLeastAsUpToDate(log, request.logTerm, request.index);
    });
  },
};

/** No acknowledgment, commit index or match index claims more than its member has verified. */
export const reportsTruly: StepRule = {
  otherwise: "a member claims more than it knows to be replicated or committed",
  isObeyed(step) {
    const { after, sent } = step;
    const peers = after.role === "leader" ? after.progress : [];
    return (
      sent.every((message) => isJustified(message, step)) &&
      peers.every(({ id, match }) => match <= findAcknowledgedIndex(step, id))
    );
  },
};

/** Tests whether a sent message acknowledges or commits no more than its sender knows. */
function isJustified(
  { type, to, term, index, commit, reject }: Message,
  step: MonitoredStep,
): boolean {
  const sender = step.after;
  switch (type) {
    case "MsgAppResp":
      if (reject || index <= 0) return true;
      return term === sender.term && index <= Math.max(sender.commit, findVerifiedIndex(step));
    case "MsgHeartbeat":
      // A follower takes this commit index without comparing logs, so it must have acknowledged as much.
      if (commit <= 0) return true;
      return (
        term === sender.term && commit <= Math.min(sender.commit, findAcknowledgedIndex(step, to))
      );
    case "MsgSnap":
      return index <= sender.commit;
    case "MsgApp":
      return commit <= sender.commit;
    default:
      return true;
  }
}

/**
 * A leader commits only an entry of its own term that a majority has (Raft §5.4.2). A follower commits
 * only what its leader has reported as committed.
 */
export const commitsByMajority: StepRule = {
  otherwise: "a member commits an entry that no majority of the initial voters has acknowledged",
  isObeyed(step, voters) {
    const { commit, log, term } = step.after;
    if (commit <= step.before.commit) return true;
    if (actsAsLeader(step)) {
      const hasEntry = (id: NodeId): boolean => findAcknowledgedIndex(step, id) >= commit;
      return logTermAt(log, commit) === term && isMajority(voters, hasEntry);
    }
    const message = findCurrentMessage(step);
    if (message?.type === "MsgHeartbeat") return commit <= message.commit;
    const isCommittedByLeader = message?.type === "MsgSnap" || commit <= (message?.commit ?? 0);
    return isCommittedByLeader && commit <= findVerifiedIndex(step);
  },
};

export const keepsCommitIndex: StepRule = {
  otherwise: "a member forgets its commit index",
  isObeyed: ({ before, after }) => after.commit >= Math.max(before.commit, after.log.base.last),
};

const startsIntact: Assumption = { otherwise: "the initial state may lack Raft's invariants" };

/** The assumptions from which it follows that a term has at most one leader. */
const oneLeader = [
  keepsTerm,
  campaignsOnce,
  recordsVotes,
  needsMajorityOfVotes,
  refusesLedTerm,
  startsIntact,
];
const wholeProof = [
  ...oneLeader,
  copiesEntries,
  dropsOnlyReplaced,
  votesForLaterLog,
  reportsTruly,
  commitsByMajority,
];

const stepRules = [...wholeProof, keepsCommitIndex].filter(
  (assumption): assumption is StepRule => "isObeyed" in assumption,
);

/** The proofs of each invariant with a history, as lists of assumptions. Any one proof is enough. */
const argumentsByInvariant = new Map<
  invariants.ClusterInvariant,
  readonly (readonly Assumption[])[]
>([
  [invariants.voteOncePerTermInvariant, [[keepsTerm, recordsVotes]]],
  [invariants.leaderAppendOnlyInvariant, [[keepsTerm, campaignsOnce]]],
  [invariants.electionSafetyInvariant, [oneLeader]],
  [invariants.logMatchingInvariant, [[...oneLeader, copiesEntries]]],
  [invariants.leaderCompletenessInvariant, [wholeProof]],
  [invariants.stateMachineSafetyInvariant, [wholeProof]],
  [invariants.committedEntriesSurviveInvariant, [wholeProof, [keepsCommitIndex]]],
]);

/** Tests the steps of a search against the rules. */
export class StepRuleMonitor {
  readonly #voters: readonly NodeId[];
  readonly #broken = new Set<Assumption>();

  constructor(scenario: Scenario, initial: readonly NodeState[]) {
    this.#voters =
      scenario.voters ?? initial[0]!.log.base.membership?.voters ?? initial.map(({ id }) => id);

    // A leader's match indexes may be wrong from the beginning: the scenario may set them, or an older
    // leader may yet overwrite the entries that they count.
    const mayHaveWrongMatchIndexes =
      scenario.cluster?.some(({ progress }) => progress !== undefined) === true ||
      initial.filter(({ role }) => role === "leader").length > 1 ||
      hasFalseAcknowledgment(initial);
    if (mayHaveWrongMatchIndexes) this.#broken.add(reportsTruly);

    if (mayStartInconsistent(scenario)) this.#broken.add(startsIntact);
    // A restart just before the initial state may have lowered the commit index that the scenario gives.
    if (scenario.cluster?.some(({ commit }, i) => commit > initial[i]!.commit))
      this.#broken.add(keepsCommitIndex);
  }

  check(step: MonitoredStep): void {
    for (const rule of stepRules) if (!rule.isObeyed(step, this.#voters)) this.#broken.add(rule);
  }

  /** Returns the first of these assumptions that is known to be false. */
  findBroken(assumptions: readonly Assumption[]): Assumption | undefined {
    return assumptions.find((assumption) => this.#broken.has(assumption));
  }

  /** Says why the steps so far do not imply an invariant for histories, or returns null if they do. */
  explainDoubt(invariant: invariants.ClusterInvariant): string | null {
    if (invariant.history === undefined) return null;
    const known = argumentsByInvariant.get(invariant);
    if (known === undefined) return "no argument covers its history";
    const broken = known.map((each) => this.findBroken(each));
    return broken.includes(undefined) ? null : broken[0]!.otherwise;
  }
}
