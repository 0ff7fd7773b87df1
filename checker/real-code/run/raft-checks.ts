/**
 * Checks Raft's invariants about terms, votes and logs, such as Election Safety and Log Matching.
 *
 * The invariants are shared with the model checker, so this file converts each reported state into the
 * model's form. It also decides which of a member's earlier states are binding. For example, a member may
 * vote for n1 in memory and lose that vote in a restart. That is a violation only if it had told someone.
 */

import { memoize } from "es-toolkit";

import { asCommitter, differentTimesNote } from "#checker/core/properties/conflicts.ts";
import { History } from "#checker/core/properties/history.ts";
import {
  formatInvariantFailure,
  type InvariantFailure,
} from "#checker/core/properties/invariant-failure.ts";
import {
  electionSafetyInvariant,
  leaderCompletenessInvariant,
  logMatchingInvariant,
  stateMachineSafetyInvariant,
  termMonotonicInvariant,
  voteOncePerTermInvariant,
  type ClusterInvariant,
} from "#checker/core/properties/invariants.ts";
import type { ObservableMemberState } from "#model/cluster/member.ts";
import { noNode, type LogIndex, type NodeId, type Term } from "#model/raft/ids.ts";
import type { LogEntryRun, RaftLog } from "#model/raft/node.ts";
import { labelMember } from "./labels.ts";
import { lastIndexOf, reportedTermAt, type MemberState, type ReportedLog } from "./member-state.ts";
import type { Fail, PropertyName } from "./properties.ts";
import { isRestartOp, type StepOp } from "./schedule.ts";

type NamedInvariant = ClusterInvariant & { readonly name: PropertyName };

interface Transition {
  readonly member: number;
  readonly before: MemberState;
  readonly after: MemberState;
}

const emptyLog = toRaftLog({ first: 1, terms: [] });
const beginHistory = memoize((invariant: NamedInvariant) => History.begin([invariant], []));

export class RaftChecks {
  /** The last entry that any member is known to have committed. */
  lastCommitted: { readonly index: number; readonly term: number } | null = null;

  /** The member that first committed that entry, in the state that it had then. */
  #committer: ObservableMemberState | undefined;
  readonly #histories = new Map<NamedInvariant, History>();
  /** Each member's latest state that included a log, indexed by ID. */
  readonly #observed: (ObservableMemberState | undefined)[] = [];
  /** The commit index that each member promised in its last response, indexed by ID. */
  readonly #commits: (number | undefined)[] = [];
  /** The latest state whose term and vote each member has made known to others, indexed by ID. */
  readonly #announced: (MemberState | undefined)[] = [];
  readonly #leadersByTerm = new Map<number, number>();

  constructor(private readonly fail: Fail) {}

  /**
   * @param hasAnnounced - Whether the member sent a message while its disk was not stalled.
   * @param commit - The commit index that the member has promised. It can lag behind the reported one.
   */
  check(
    op: StepOp,
    id: number,
    before: MemberState,
    after: MemberState,
    hasAnnounced: boolean,
    commit = after.commit,
  ): void {
    const { term } = after;
    if (term === undefined) return;

    // A restart or a failed write may take back a term or a vote that nobody has heard of.
    const binding = isRestartOp(op) || op === "fail" ? this.#announced[id] : before;
    this.#checkTerm(id, binding, after);
    if (after.isLeader && after !== before) this.#leadersByTerm.set(term, id);
    if (after.vote !== before.vote) this.#checkVote(id, binding, after);
    if (hasAnnounced && !hasOnlyHeardOfTerm(after)) this.#announced[id] = after;

    const hasNewRole = after.isLeader !== before.isLeader || term !== before.term;
    if (hasNewRole && after.isLeader)
      this.#extend(electionSafetyInvariant, null, toObservable(id, after, emptyLog));
    if (hasNewRole || after.log !== before.log || commit !== this.#commits[id])
      this.#checkLog(id, before, after, commit);
    this.#commits[id] = commit;
  }

  /**
   * Makes a vote binding once it has decided an election, even if the voter's disk was stalled.
   *
   * A stalled member's messages normally bind it to nothing, because they need not depend on the pending
   * write. They could be rejections, for example. But if it sends a candidate a message in the step in which it
   * votes for that candidate, and the candidate wins on receiving it, then that message was the vote.
   *
   * @param sending - The step that sent the message on whose arrival `winner` became the leader.
   * @param current - The sender's state now. It may have restarted and lost the vote in the meantime.
   */
  bindCountedVote(winner: Transition, sending: Transition, current: MemberState): void {
    const { member: id, before, after } = sending;
    const votesForWinner = ({ term, vote }: MemberState): boolean =>
      term !== undefined && term === winner.after.term && vote === winner.member;
    if (votesForWinner(before) || !votesForWinner(after)) return;

    this.#checkTerm(id, after, current);
    this.#checkVote(id, after, current);
    if ((this.#announced[id]?.term ?? 0) <= after.term!) this.#announced[id] = after;
  }

  /** Tests whether a log is known to lack the last committed entry. */
  lacksCommitted(log: ReportedLog | undefined): boolean {
    if (log === undefined || this.lastCommitted === null) return false;
    const { index, term } = this.lastCommitted;
    return index >= log.first && reportedTermAt(log, index) !== term;
  }

  /** Checks CommittedOnMajority. Call this only while the membership has never changed. */
  checkMajority(voters: readonly MemberState[]): void {
    let lacking = 0;
    for (const { log } of voters) if (this.lacksCommitted(log)) lacking += 1;
    if (2 * lacking < voters.length) return;
    const { index, term } = this.lastCommitted!;
    this.fail(
      "CommittedOnMajority",
      `index ${index} (term ${term}) is committed, but only ${voters.length - lacking} of ${voters.length} voters have that entry. If the library uses flexible quorums, the adapter must declare "own-quorums"`,
      "",
      [asCommitter(this.#committer!, index)],
    );
  }

  #checkTerm(id: number, earlier: MemberState | undefined, state: MemberState): void {
    const floor = earlier?.term;
    if (floor === undefined || state.term === undefined || state.term >= floor) return;
    const before = toObservable(id, { ...state, term: floor }, emptyLog);
    this.#checkTransition(termMonotonicInvariant, before, toObservable(id, state, emptyLog));
  }

  #checkVote(id: number, earlier: MemberState | undefined, state: MemberState): void {
    const { term, vote } = state;
    if (!earlier?.vote || earlier.term !== term || vote === undefined) return;
    // Some libraries overwrite their vote with the term's leader. That is safe, since it cannot elect anyone else.
    if (vote === this.#leadersByTerm.get(term!)) return;
    const [before, after] = [earlier, state].map((each) => toObservable(id, each, emptyLog));
    this.#checkTransition(voteOncePerTermInvariant, before!, after!);
  }

  #checkLog(id: number, before: MemberState, after: MemberState, commit: number | undefined): void {
    const last = this.#observed[id] ?? null;
    const { log } = after;
    if (log === undefined) {
      // A leader may keep appending while its log is hidden. Its last visible log would then seem to lack
      // entries that are committed in its term, so we stop treating that log as a leader's.
      if (last?.role !== "leader") return;
      this.#observed[id] = { ...last, role: "follower" };
      this.#extend(leaderCompletenessInvariant, last, this.#observed[id]);
      return;
    }

    const member = toObservable(
      id,
      after,
      log === before.log ? last!.log : toRaftLog(log),
      commit ?? 0,
    );
    this.#observed[id] = member;
    // We omit the previous state, so that no entry counts as newly created. A leader's log may show an
    // entry only after a follower's does, which would otherwise look like two entries at one index.
    if (log !== before.log) this.#extend(logMatchingInvariant, null, member);
    if (commit === undefined) return;

    if (commit > lastIndexOf(log))
      this.#checkTransition(
        stateMachineSafetyInvariant,
        toObservable(id, after, emptyLog, 0),
        member,
      );
    this.#extend(stateMachineSafetyInvariant, last, member);
    this.#extend(leaderCompletenessInvariant, last, member);

    const term = reportedTermAt(log, commit);
    if (term === undefined || commit <= (this.lastCommitted?.index ?? 0)) return;
    this.lastCommitted = { index: commit, term };
    this.#committer = member;
  }

  #extend(
    invariant: NamedInvariant,
    before: ObservableMemberState | null,
    after: ObservableMemberState,
  ): void {
    const past = this.#histories.get(invariant) ?? beginHistory(invariant);
    const history = past.extend([{ before, after, sent: [] }]);
    this.#histories.set(invariant, history);
    this.#report(invariant, history.violations.get(invariant.history!) ?? null);
  }

  #checkTransition(
    invariant: NamedInvariant,
    before: ObservableMemberState,
    after: ObservableMemberState,
  ): void {
    this.#report(invariant, invariant.checkTransition!(before, after));
  }

  #report({ name }: NamedInvariant, failure: InvariantFailure | string | null): void {
    if (failure === null) return;
    const involved = typeof failure === "string" ? [] : failure.involvedMembers;
    // The model checker tests each state first, so a conflict with the history must span two states. We test
    // only the history, and the two facts may well hold at the same time.
    const reason = formatInvariantFailure(failure, labelMember).replace(differentTimesNote, "");
    this.fail(name, reason, "", involved);
  }
}

/**
 * Tests whether a follower has neither voted in its term nor stored an entry from it. No election or commit in
 * that term depends on such a follower. So it may reply to a heartbeat before syncing the term, and then lose it.
 */
const hasOnlyHeardOfTerm = ({ isLeader, term, vote, log }: MemberState): boolean =>
  !isLeader && vote === 0 && log?.terms.at(-1) !== term;

const toObservable = (
  id: number,
  state: MemberState,
  log: RaftLog,
  commit = state.commit ?? 0,
): ObservableMemberState => ({
  id: id as NodeId,
  up: true,
  role: state.isLeader ? "leader" : "follower",
  term: state.term as Term,
  vote: (state.vote ?? noNode) as NodeId,
  commit: commit as LogIndex,
  log,
  panic: null,
});

/** Converts a log to the model's run-length encoding. The first entry becomes its compaction point, `base`. */
function toRaftLog({ first, terms }: ReportedLog): RaftLog {
  const toRun = (term: number, last: number) => ({ term, last }) as LogEntryRun;
  if (terms.length === 0) return { base: toRun(0, first - 1), runs: [] };

  const runs: LogEntryRun[] = [];
  for (let i = 1; i < terms.length; i += 1)
    if (i + 1 === terms.length || terms[i + 1] !== terms[i]) runs.push(toRun(terms[i]!, first + i));
  return { base: toRun(terms[0]!, first), runs };
}
