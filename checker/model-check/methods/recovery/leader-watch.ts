/**
 * Watches whether a cluster that has recovered keeps its leader when there are no faults.
 *
 * For example, a module counts a learner in its quorum check. After random faults and membership
 * changes, a learner is down, and every new leader steps down within a timeout. A random run cannot
 * show that this goes on forever. So we reduce the cluster to a small initial state (small-starts.ts),
 * from which start-search.ts searches exhaustively for a livelock.
 */

import { difference, maxBy } from "es-toolkit";

import type { Limits } from "#checker/core/explore/limits.ts";
import { leaveUndecided, type Finding } from "#checker/core/findings/finding.ts";
import { mustRecover } from "#checker/core/properties/must-recover.ts";
import { eventuallyStableLeader } from "#checker/core/properties/progress-properties.ts";
import { isCaughtUp } from "#checker/core/properties/recovery.ts";
import { watchDifferences } from "#checker/core/variant-steps/compare-steps.ts";
import type { VariantSteps } from "#checker/core/variant-steps/step-call.ts";
import { Random } from "#checker/core/random.ts";
import { ScheduleRunner } from "#checker/model-check/methods/sampling/runner.ts";
import type { NodeId } from "#model/raft/ids.ts";
import { listVotersAndLearners, membershipOf } from "#model/raft/membership.ts";
import { loadStartSearch, minStableElectionTick } from "./livelocks.ts";
import { RandomRun } from "./random-run.ts";
import type { JointEffect, SmallStart, StartMember } from "./small-starts.ts";
import { StartChecker } from "./start-checker.ts";

/**
 * The periods for which a cluster is watched, in election timeouts. A correct variant may lose a leader
 * now and then, as in a leadership transfer, so we search only if it loses one in every period.
 */
const watchedPeriods = [4, 12, 12, 12, 12];

/** The number of suspicious clusters that are searched. The later ones seldom differ. */
const maxSearchedClusters = 4;

export class LeaderWatch {
  /**
   * A livelock if one was found. Otherwise, a note on the first cluster that kept losing its leader, if
   * any.
   */
  finding: Finding | null = null;
  /** The number of watched steps in which the variant differed from its base. */
  differingSteps = 0;

  #watchedClusters = 0;
  readonly #searchedStarts = new Set<string>();

  /**
   * @param electionTicks - The election timeouts that a counterexample may have.
   * @param members - The size that it must have, if any.
   */
  constructor(
    private readonly steps: VariantSteps,
    private readonly electionTicks: readonly number[],
    private readonly limits: Limits,
    private readonly members?: number,
  ) {}

  /**
   * Continues a copy of a run, and searches for a livelock if that keeps losing its leader. The
   * original run and its random numbers are unaffected.
   *
   * @returns The copy if it violates an invariant, and otherwise null.
   */
  async watch(recovered: RandomRun): Promise<RandomRun | null> {
    if (!this.#isWorthWatching(recovered)) return null;
    const { runner, execution, down } = recovered;
    this.#watchedClusters += 1;

    const step = watchDifferences(this.steps, () => (this.differingSteps += 1));
    const countingRunner = new ScheduleRunner(runner.start, step, runner.properties);
    const run = new RandomRun(countingRunner, new Random(this.#watchedClusters), execution, down);
    const keepsLosingLeader = watchedPeriods.every(
      (timeouts) => run.countLostLeaders(timeouts) > 0,
    );

    if (run.execution.violated !== null) return run;
    if (keepsLosingLeader) await this.#searchForLivelock(recovered);
    return null;
  }

  /** Searches around a cluster that keeps losing its leader, and updates `finding`. */
  async #searchForLivelock(recovered: RandomRun): Promise<void> {
    const { rules, start: origin } = recovered.runner;
    const start = toSmallStart(recovered, this.members);
    const key = JSON.stringify([start, rules.electionTick]);
    if (this.#searchedStarts.has(key)) return;
    this.#searchedStarts.add(key);

    this.finding ??= leaveUndecided(eventuallyStableLeader, {
      kind: "keptLosingLeader",
      members: rules.members.length,
      down: recovered.down.length,
      ...(recovered.isBeforeUpgrade && { needsNoUpgrade: true }),
    });

    // Try the shortest timeout first, since its state space and its counterexample are far smaller.
    const { variant, scenario } = origin.setup;
    const shortest = Math.min(
      ...this.electionTicks.filter((ticks) => ticks >= minStableElectionTick),
    );
    const { searchAroundStart } = await loadStartSearch();
    for (const electionTick of new Set([shortest, scenario.electionTick])) {
      const setup = {
        variant,
        scenario: { ...scenario, electionTick },
        members: this.members,
      };
      const checker = new StartChecker(setup, [eventuallyStableLeader], this.limits);
      const livelock = await searchAroundStart(checker, start);
      if (livelock === null) continue;
      this.finding = livelock;
      return;
    }
  }

  #isWorthWatching(run: RandomRun): boolean {
    const { rules, quorum } = run.runner;
    const hasLivelock = this.finding?.trace !== undefined;
    if (hasLivelock || this.#searchedStarts.size === maxSearchedClusters) return false;
    if (rules.electionTick < minStableElectionTick) return false;
    const members = run.listMembers();
    return isCaughtUp(members, quorum) && mustRecover(members, quorum);
  }
}

/**
 * Reduces a cluster that has caught up to its membership and who is down. A module's custom state is
 * lost.
 */
function toSmallStart(run: RandomRun, minMembers = 2): SmallStart {
  const { runner, execution, down } = run;
  const leaders = run.listRunning().filter(({ role }) => role === "leader");
  const leader = maxBy(leaders, ({ term }) => term)!;

  // A `SmallStart` describes joint consensus by the old voters, and the change's effect on each member.
  const membership = membershipOf(leader, runner.rules);
  const oldVoters = (membership.outgoing ?? membership).voters;
  const findJointEffect = (id: NodeId): JointEffect | null => {
    const wasVoter = oldVoters.includes(id);
    if (wasVoter === membership.voters.includes(id)) return null;
    const staysAsLearner = membership.outgoing?.learners.includes(id);
    return wasVoter && !staysAsLearner ? "remove" : "switch";
  };

  // If fewer than `minMembers` are left in the configuration, add removed members as learners that are
  // down.
  const ids = listVotersAndLearners(membership);
  const outsiders = difference(runner.rules.members, ids);
  const padding = outsiders.slice(0, Math.max(0, minMembers - ids.length));
  const members = [...ids, ...padding].map((id): StartMember => ({
    wasNonVoter: !oldVoters.includes(id),
    condition: down.includes(id) || !ids.includes(id) ? "down" : "up",
    log: execution.nodes[id - 1]!.commit < leader.commit ? "upToEntry1" : "applied",
    hasHigherTerm: false,
    jointEffect: findJointEffect(id),
  }));

  return {
    members,
    // `winnerChoice` counts only the voters that are up to date, which a member that is down seldom is.
    winnerChoice: oldVoters.filter((id) => id < leader.id && !down.includes(id)).length,
    hasLeader: true,
    change: ids.some((id) => findJointEffect(id) !== null) ? "enterJoint" : null,
    autoLeave: false,
    isPending: false,
    isCompacted: leader.log.base.last > 0,
    oneEntryPerAppend: runner.rules.oneEntryPerAppend,
    event: null,
    isSubjectFirst: false,
  };
}
