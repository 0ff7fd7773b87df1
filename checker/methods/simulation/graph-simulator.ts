/**
 * The simulator behind `RecoveryTime`. Its runs begin in the scenario's initial state, and no further
 * fault occurs.
 *
 * It takes its steps from a graph that stores each of them once (steps.ts). A timeout is drawn only
 * when it may expire, so two copies of a run soon diverge. recovery-time.ts relies on that.
 */

import type { ModelSetup } from "#model/cluster/setup.ts";
import type { Message } from "#model/raft/message.ts";
import { Simulator, type LatencyRange, type Run } from "./simulator.ts";
import { StepGraph, type LinkedState, type SimulatedStep } from "./steps.ts";

export class GraphSimulator extends Simulator<LinkedState> {
  readonly graph: StepGraph;
  readonly #drawFraction: () => number;
  readonly #initialStates: readonly (LinkedState | null)[];

  /** @param drawFraction - Returns a uniformly random number in [0, 1). */
  constructor(setup: ModelSetup, latency: LatencyRange, drawFraction: () => number) {
    super(setup, latency);
    this.#drawFraction = drawFraction;
    this.graph = new StepGraph(this.cluster, setup.scenario.removedMembers !== "keep-running");
    this.#initialStates = this.initialMembers.map(({ up, node }) =>
      up ? this.graph.intern(node) : null,
    );
  }

  /** Begins a run. A member that has just restarted connects to its peers, and advances its timer. */
  start(): Run<LinkedState> {
    const run = this.createRun(this.#initialStates);
    for (const member of this.drawOrder) {
      const { isolated, pendingAdvanceTicks } = this.initialMembers[member]!;
      if (isolated) continue;
      for (let i = 0; i < pendingAdvanceTicks; i += 1) this.tickMember(run, member, 0);
    }
    return run;
  }

  override random(): number {
    return this.#drawFraction();
  }

  protected override tick(state: LinkedState): SimulatedStep {
    return this.#drawOutcome(this.graph.tick(state));
  }

  protected override deliver(state: LinkedState, message: Message): SimulatedStep {
    return this.#drawOutcome(this.graph.deliver(state, message));
  }

  #drawOutcome(outcomes: readonly SimulatedStep[]): SimulatedStep {
    if (outcomes.length === 1) return outcomes[0]!;
    let rest = this.random();
    for (const outcome of outcomes) {
      rest -= outcome.probability;
      if (rest < 0) return outcome;
    }
    // After rounding, the probabilities may add up to a little less than 1.
    return outcomes.at(-1)!;
  }
}
