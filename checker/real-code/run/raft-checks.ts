/**
 * Checks the terms, leaders and logs that an adapter reports. It converts each answer into a member as the
 * model's invariants see it, so those decide, and word the reason.
 */

import { memoize } from "es-toolkit";

import { asCommitter } from "#checker/core/properties/conflicts.ts";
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

  /** The first member that has committed that entry, as it was then. */
  #committer: ObservableMemberState | undefined;
  readonly #histories = new Map<NamedInvariant, History>();
  /** Each member when it last reported its log. */
  readonly #observed: (ObservableMemberState | undefined)[] = [];
  /** The latest state in which each member has sent something while its disk worked. */
  readonly #announced: (MemberState | undefined)[] = [];
  readonly #leadersByTerm = new Map<number, number>();

  constructor(private readonly fail: Fail) {}

  /** @param hasAnnounced - Whether the member has sent a message, and its disk is not stalled. */
  check(op: StepOp, id: number, before: MemberState, after: MemberState, hasAnnounced: boolean) {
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
      this.#extend(electionSafetyInvariant, null, observe(id, after, emptyLog));
    if (hasNewRole || after.log !== before.log || after.commit !== before.commit)
      this.#checkLog(id, before, after);
  }

  /**
   * A stalled member may send many things beside a vote that it has not synced, such as a refusal. But what it sends to
   * a candidate in the step in which it votes for it, and whose arrival elects that candidate, is the vote itself.
   *
   * @param sending - The step that has sent a message on whose arrival `winner` has become the leader.
   * @param current - The state of that sender now. It may have restarted since.
   */
  bindCountedVote(winner: Transition, sending: Transition, current: MemberState): void {
    const { member: id, before, after } = sending;
    const backsWinner = ({ term, vote }: MemberState): boolean =>
      term !== undefined && term === winner.after.term && vote === winner.member;
    if (backsWinner(before) || !backsWinner(after)) return;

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

  /** @param voters - The states of a membership that has never changed. */
  checkMajority(voters: readonly MemberState[]): void {
    let lacking = 0;
    for (const { log } of voters) if (this.lacksCommitted(log)) lacking += 1;
    if (2 * lacking < voters.length) return;
    const { index, term } = this.lastCommitted!;
    this.fail(
      "CommittedOnMajority",
      `entry ${index} of term ${term} is committed, but only ${voters.length - lacking} of ${voters.length} voters have it. Only a library with flexible quorums may declare "own-quorums"`,
      "",
      [asCommitter(this.#committer!, index)],
    );
  }

  #checkTerm(id: number, earlier: MemberState | undefined, state: MemberState): void {
    const floor = earlier?.term;
    if (floor === undefined || state.term === undefined || state.term >= floor) return;
    const before = observe(id, { ...state, term: floor }, emptyLog);
    this.#checkTransition(termMonotonicInvariant, before, observe(id, state, emptyLog));
  }

  #checkVote(id: number, earlier: MemberState | undefined, state: MemberState): void {
    const { term, vote } = state;
    if (!earlier?.vote || earlier.term !== term || vote === undefined) return;
    // Some libraries note the winner of a term in place of their vote, which can elect nobody else.
    if (vote === this.#leadersByTerm.get(term!)) return;
    const [before, after] = [earlier, state].map((each) => observe(id, each, emptyLog));
    this.#checkTransition(voteOncePerTermInvariant, before!, after!);
  }

  #checkLog(id: number, before: MemberState, after: MemberState): void {
    const last = this.#observed[id] ?? null;
    const { log, commit } = after;
    if (log === undefined) {
      // A leader whose log is hidden may go on appending, so its last log says nothing about its own term.
      if (last?.role !== "leader") return;
      this.#observed[id] = { ...last, role: "follower" };
      this.#extend(leaderCompletenessInvariant, last, this.#observed[id]);
      return;
    }

    const member = observe(id, after, log === before.log ? last!.log : toRaftLog(log));
    this.#observed[id] = member;
    // Without the state before, no entry counts as new. A leader may report one only after it has sent it.
    if (log !== before.log) this.#extend(logMatchingInvariant, null, member);
    if (commit === undefined) return;

    if (commit > lastIndexOf(log))
      this.#checkTransition(stateMachineSafetyInvariant, observe(id, after, emptyLog, 0), member);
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
    this.fail(name, formatInvariantFailure(failure), "", involved);
  }
}

/**
 * A follower that has neither voted in its term nor stored an entry of it is part of no quorum that elects or
 * commits in that term. So a library may answer a heartbeat before it has synced the term, and then forget it.
 */
const hasOnlyHeardOfTerm = ({ isLeader, term, vote, log }: MemberState): boolean =>
  !isLeader && vote === 0 && log?.terms.at(-1) !== term;

const observe = (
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

/** The first entry becomes the compaction point, which the invariants compare like any other entry. */
function toRaftLog({ first, terms }: ReportedLog): RaftLog {
  const toRun = (term: number, last: number) => ({ term, last }) as LogEntryRun;
  if (terms.length === 0) return { base: toRun(0, first - 1), runs: [] };

  const runs: LogEntryRun[] = [];
  for (let i = 1; i < terms.length; i += 1)
    if (i + 1 === terms.length || terms[i + 1] !== terms[i]) runs.push(toRun(terms[i]!, first + i));
  return { base: toRun(terms[0]!, first), runs };
}
