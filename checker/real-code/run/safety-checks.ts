/**
 * Passes each observation of a run to the four groups of safety checks: clients, Raft's invariants,
 * elections and configurations.
 *
 * One bug often violates several properties in the same step, and a run reports only the first. So the
 * order matters. For example, "n1 served a stale read" tells a maintainer more than the broken invariant
 * behind it, so we check what a client would notice first.
 */

import type { Hello } from "#checker/real-code/protocol/schema.ts";
import { ClientChecks } from "./client-checks.ts";
import { ElectionChecks } from "./election-checks.ts";
import { unstartedState, type MemberState } from "./member-state.ts";
import type { Observation } from "./observation.ts";
import type { Fail } from "./properties.ts";
import { RaftChecks } from "./raft-checks.ts";
import type { Setup, StepOp } from "./schedule.ts";
import { VoterChecks } from "./voter-checks.ts";

/** The parts of a `Run` that the checks read. */
interface CheckedRun {
  readonly setup: Setup;
  readonly states: readonly MemberState[];
  readonly observations: readonly Observation[];
  readonly needsOnlyMajority: boolean;
  readonly fail: Fail;
}

export class SafetyChecks {
  readonly clients: ClientChecks;
  readonly raft: RaftChecks;
  readonly #voters: VoterChecks;
  /** Undefined if the library's quorums are not majorities. */
  readonly #elections: ElectionChecks | undefined;
  /** The commit index that each member has promised, indexed by ID. See `#findPromisedCommit`. */
  readonly #promisedCommits: (number | undefined)[] = [];

  constructor(
    private readonly run: CheckedRun,
    { retries, limits }: Hello,
  ) {
    this.clients = new ClientChecks(run.fail, retries ?? false);
    this.raft = new RaftChecks(run.fail);
    this.#voters = new VoterChecks(run.fail);
    if (!limits?.includes("own-quorums")) this.#elections = new ElectionChecks(run.fail);
  }

  /**
   * @param isStalled - Whether the member's disk is stalled after the command.
   * @throws RunViolation
   */
  check(observation: Observation, isStalled: boolean): void {
    const { run } = this;
    const { command, member, wasStalled, before, after, delivered, sent } = observation;
    this.clients.check(observation);

    const commit = this.#findPromisedCommit(observation, isStalled);
    const hasNewCommit = commit !== this.#promisedCommits[member];
    this.#promisedCommits[member] = commit;
    const hasAnnounced = sent.length > 0 && !isStalled;
    this.raft.check(command.op as StepOp, member, before, after, hasAnnounced, commit);

    if (delivered !== undefined && after.isLeader && !before.isLeader) {
      const sending = run.observations.findLast((each) => each.sent.includes(delivered))!;
      this.raft.bindCountedVote(observation, sending, run.states[sending.member]!);
    }
    this.#elections?.noteObservation(observation);

    // A member that is waiting for a job may have updated its log but not yet its configuration.
    if (!isStalled) {
      const fixedVoterCount = run.needsOnlyMajority ? run.setup.voters : undefined;
      this.#elections?.checkNewLeader(observation, fixedVoterCount);
      const lastChecked = wasStalled ? unstartedState : before;
      if (after !== lastChecked) this.#voters.check(member, lastChecked, after);
    }

    if ((hasNewCommit || after.log !== before.log) && run.needsOnlyMajority)
      this.raft.checkMajority(run.states.slice(1, run.setup.voters + 1));
  }

  /**
   * Returns the part of a member's commit index that others may rely on.
   *
   * A leader may count its own copy of an entry while the write is still pending, and advance its commit
   * index in memory. That is harmless if it waits for the write before it acts: a restart then loses an
   * entry that nobody was told about. So a stalled leader promises only the indexes of the writes that it
   * applies or acknowledges. If it sends its commit index to a follower, the follower's report counts.
   */
  #findPromisedCommit(observation: Observation, isStalled: boolean): number | undefined {
    const { command, member, before, after } = observation;
    // A member that shut down after an I/O error will never complete its pending writes.
    const mayHavePendingWrites = isStalled || after.isStopped;
    if (after.commit === undefined || !mayHavePendingWrites) return after.commit;

    const wasToldByLeader = !before.isLeader && !after.isLeader && after.commit !== before.commit;
    if (wasToldByLeader) return after.commit;

    // A write that has failed is no longer pending, unless the member is retrying it.
    const hasDroppedWrite =
      command.op === "fail" && !after.isStopped && after.jobs.every(({ kind }) => kind === "apply");
    if (hasDroppedWrite && after.commit !== before.commit) return after.commit;

    const promisedEarlier = this.#promisedCommits[member] ?? 0;
    const actedOn = this.clients.findIndexActedOn(observation);
    return Math.min(after.commit, Math.max(promisedEarlier, actedOn));
  }
}
