/**
 * Gives the runs of two variants the same luck (the method of common random numbers).
 *
 * A random number depends on the run, its purpose and the time, but not on how many came before it.
 * Variants that act alike therefore differ by exactly 0, and a rare difference shows in few runs.
 * Timeouts are drawn in advance, because to keep one open, a module must run with each of its values.
 */

import { range } from "es-toolkit";

import { getVariantSteps } from "#checker/core/variant-steps/loaded-module.ts";
import { extractRaftStepEffects } from "#model/cluster/member-transition.ts";
import { listDrawnNodes } from "#model/cluster/open-timeouts.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { maxDraws } from "#model/cluster/step-cache.ts";
import { withTimeoutDraws } from "#model/raft/inputs.ts";
import type { Message } from "#model/raft/message.ts";
import { computeLatencyRange, purposes, Simulator } from "./simulator.ts";
import type { LinkedState, SimulatedStep } from "./steps.ts";

/** Adds a number to a 32-bit hash, with the finalizer of MurmurHash3. */
function mix(hash: number, number: number): number {
  let bits = Math.imul(hash, 0x9e3779b1) ^ number;
  bits = Math.imul(bits ^ (bits >>> 16), 0x85ebca6b);
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
  return (bits ^ (bits >>> 16)) >>> 0;
}

/** A run that has no stable leader after this many election timeouts is given up. */
export const horizonTimeouts = 50;

const tick = { kind: "tick", fires: false } as const;
const drawIndexes = range(maxDraws);

export class PairedSimulator extends Simulator {
  /** The longest timer that was running at an election takes two timeouts, and its campaign a third. */
  protected override readonly followedTimeouts = 3;
  readonly #step;
  readonly #luck;

  constructor(setup: ModelSetup, latencyMs: number) {
    const luck = { hash: 0 };
    const random = (purpose: number, index: number, nowMs: number): number =>
      mix(mix(mix(luck.hash, purpose), index), 1000 * nowMs) / 2 ** 32;
    super(setup, computeLatencyRange(latencyMs), random);
    this.#luck = luck;
    this.#step = getVariantSteps(setup.variant).unchecked;
  }

  /** Simulates one run. `ms` is the time of its last election, or Infinity if it was given up. */
  simulate(seed: number, runNumber: number): { ms: number; stepDowns: number } {
    this.#luck.hash = mix(mix(1, seed), runNumber);
    const run = this.start();
    for (let nowMs = 0; nowMs < horizonTimeouts * this.timeoutMs; nowMs += this.tickMs)
      if (this.advance(run, nowMs)) return { ms: run.electedMs ?? 0, stepDowns: run.stepDowns };
    return { ms: Infinity, stepDowns: run.stepDowns };
  }

  /** Tests whether a member, indexed from 0, raises its term while it hears from nobody. */
  raisesTermAlone(member: number): boolean {
    const { node } = this.graph.cluster.initial[0].localStates[member]!;
    let state = this.begin({ node });
    for (let nowMs = 0; nowMs < horizonTimeouts * this.timeoutMs; nowMs += this.tickMs)
      state = this.step(state, null, nowMs).next ?? state;
    return state.node.term > node.term;
  }

  protected override begin({ node }: LinkedState): LinkedState {
    const nodes = listDrawnNodes(node, this.graph.cluster.rules.electionTick);
    return { node: nodes[Math.floor(this.random(purposes.start, node.id, 0) * nodes.length)]! };
  }

  protected override step(
    { node }: LinkedState,
    message: Message | null,
    nowMs: number,
  ): SimulatedStep {
    const rules = this.graph.cluster.memberRules[node.id - 1]!;
    const draws = drawIndexes.map((i) => {
      const fraction = this.random(purposes.timeout, maxDraws * node.id + i, nowMs);
      return Math.floor((1 + fraction) * rules.electionTick);
    });
    const input = message === null ? tick : ({ kind: "deliver", message } as const);
    const result = this.#step(node, withTimeoutDraws(input, draws), rules);
    const { messages, campaigns, isElected, isDeposed, isRemoved } = extractRaftStepEffects(
      node,
      input,
      result,
      rules,
    );
    const { panic } = result;
    const next = panic !== null || isRemoved ? null : { node: result.node };
    return { probability: 1, next, messages, campaigns, isElected, isDeposed, panic };
  }
}
