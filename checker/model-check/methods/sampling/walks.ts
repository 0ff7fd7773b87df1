/**
 * Takes a weighted random walk through the model: in each state, it picks one of the enabled steps.
 *
 * Unlike the guided search (random-search.ts), it does not aim at any violation. The weights only keep
 * the cluster busy with normal work. For example, a delivery has 24 times the weight of a crash.
 */

import { memoize, sumBy } from "es-toolkit";

import type { Random } from "#checker/core/random.ts";
import type { ClusterAction } from "#model/cluster/actions.ts";
import type { ClusterStep, Path } from "#model/cluster/path.ts";

type Kind = ClusterAction["kind"];

/** Other kinds have the weight 1. With equal weights, no leader would last long enough to commit. */
const weights: Partial<Record<Kind, number>> = {
  ...{ deliver: 24, advance: 24, tick: 8, peersConnect: 8, resume: 8 },
  ...{ restart: 3, heal: 3, propose: 3, read: 3, change: 3, compact: 3, lose: 2, duplicate: 2 },
};

/**
 * Each walk scales the weight of each class of steps by one of these, as in swarm testing. In one walk,
 * vote requests are slow. In another, candidates time out often, or leaders crash.
 */
const biases = [0.01, 0.1, 1, 1, 3];

/** A class is a kind of action, with the type of its message or else the role of its member. */
function classify({ action, before }: ClusterStep): string {
  if ("message" in action) return `${action.kind} ${action.message.type}`;
  const { role } = before.localStates[action.member - 1]!.node;
  return `${action.kind} ${role}`;
}

/** Extends a path until it has `length` steps or none is enabled, and yields each new step. */
export function* walkRandomly(path: Path, random: Random, length: number): Generator<ClusterStep> {
  const drawWeight = ({ action }: ClusterStep) => (weights[action.kind] ?? 1) * random.pick(biases);
  // A class keeps its random bias for the whole walk.
  const weigh = memoize(drawWeight, { getCacheKey: classify });
  while (path.steps.length < length) {
    const enabled = path.listEnabled();

    // Pick a point in the total weight, and find the step whose share contains it.
    let rest = random.drawFraction() * sumBy(enabled, weigh);
    const step = enabled.find((each) => (rest -= weigh(each)) < 0) ?? enabled[0];
    if (step === undefined) return;
    path.push(step);
    yield step;
  }
}
