/**
 * Creates the runs of one timeline. Each run has a seed of its own, so after 1,000 runs we can choose an
 * interesting one, and repeat it to record its steps.
 */

import { Random } from "#checker/core/random.ts";
import { Simulator } from "#checker/model-check/methods/simulation/simulator.ts";
import type { Sample } from "#checker/model-check/methods/simulation/statistics.ts";
import type { LinkedState } from "#checker/model-check/methods/simulation/steps.ts";
import type { TimedFault, Timeline } from "#checker/model-check/options/timeline/timeline.ts";
import { createInitialState } from "#model/cluster/scenarios/initial-state.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { NodeId } from "#model/raft/ids.ts";
import { TimelineRun } from "./timeline-run.ts";

/** The result of one run. `ms` is its total time without commits. */
export interface RunOutcome extends Omit<Sample, "weight"> {
  readonly seed: number;
  readonly hasElection: boolean;
  readonly ineffectiveFaults: readonly TimedFault[];
}

interface InitialCluster {
  readonly setup: ModelSetup;
  readonly states: readonly LinkedState[];
}

/** Computing a new state of a member takes about as long as following this many cached steps. */
const stepsPerNewState = 150;

export class TimelineSimulator {
  /** The model and the cache of its steps, which all runs share. */
  readonly shared: Simulator;
  readonly #initialClusters: readonly InitialCluster[];
  #random = new Random(0);
  /** The ticks of all runs. They take time even if no member is running. */
  #ticks = 0;

  constructor(
    setup: ModelSetup,
    readonly timeline: Timeline,
  ) {
    // The latency comes from the timeline's network instead.
    this.shared = new Simulator(setup, [0, 0], () => this.#random.drawFraction());
    const { cluster, graph } = this.shared;
    const setups = timeline.firstLeaders?.map((leader) => withLeader(setup, leader)) ?? [setup];
    this.#initialClusters = setups.map((each) => {
      const { localStates } = createInitialState(cluster.rules, each.scenario, each.searchConfig);
      return { setup: each, states: localStates.map((member) => graph.intern(member)) };
    });
  }

  /** The work that all runs have done, in units of one cached step. */
  get cost(): number {
    return this.shared.steps + this.#ticks + stepsPerNewState * this.shared.graph.size;
  }

  /** Generates the seeds of the runs from the user's seed. */
  *generateSeeds(seed: number): Generator<number> {
    const random = new Random(seed);
    while (true) yield random.drawInteger(2 ** 31);
  }

  simulate(seed: number): RunOutcome {
    const { run } = this.createRun(seed);
    run.run();
    const { now, electedMs, campaignsUntilElection, stepDowns } = run.cluster;
    this.#ticks += now;
    return {
      seed,
      // Rounding errors would otherwise make a pause of 800 ms a little shorter or longer than that.
      ms: Number(run.outageMs.toFixed(3)),
      hasElection: electedMs !== null,
      campaigns: campaignsUntilElection,
      stepDowns,
      ineffectiveFaults: run.ineffectiveFaults,
    };
  }

  /** Returns a run that has not begun, and the model with its initial state. */
  createRun(seed: number): { run: TimelineRun; setup: ModelSetup } {
    this.#random = new Random(seed);
    const { setup, states } = this.#random.pick(this.#initialClusters);
    return { run: new TimelineRun(this.shared, states, this.timeline), setup };
  }
}

/** Returns a model whose healthy initial cluster has another leader. */
export function withLeader(setup: ModelSetup, leader: NodeId): ModelSetup {
  const cluster = setup.scenario.cluster!.map((member, i) => ({
    ...member,
    role: i + 1 === leader ? ("leader" as const) : ("follower" as const),
    vote: leader,
    lead: leader,
  }));
  return { ...setup, scenario: { ...setup.scenario, cluster } };
}
