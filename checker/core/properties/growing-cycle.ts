/**
 * Decides whether a user's `eventually` stays false on a cycle that closes only up to term
 * normalization. Each iteration adds the same amount to a term or an index, so two iterations
 * determine all later ones.
 *
 * If the condition reads no value that grows, every iteration gives the same result. Otherwise it
 * could be true again and again only above some threshold, or periodically. Many consecutive
 * iterations in the far future are therefore tested, which misses only a longer period.
 */

import { isEqual } from "es-toolkit";

import type { ClusterState } from "#model/cluster/system.ts";
import {
  toStateView,
  type StateView,
  type UserLivenessProperty,
  type ViewedCluster,
} from "./user-property.ts";

const farIterations = { first: 2 ** 40, count: 10_000 };

export const sampledCycleNote = `the condition reads terms or indexes that grow with each iteration of the cycle; it was evaluated on the first two iterations and on ${farIterations.count.toLocaleString("en")} much later ones`;

/**
 * Evaluates a condition on the repetitions of a cycle.
 *
 * @param states - Two iterations of the cycle, including the state that ends the second.
 * @returns "exact" or "sampled" if the condition stays false. "unconfirmed" if it becomes true, or
 *   reads something that does not grow linearly, such as the runs of a log.
 */
export function repeatCycle(
  { isTrueOf }: UserLivenessProperty,
  states: readonly ClusterState[],
  cluster: ViewedCluster,
): "exact" | "sampled" | "unconfirmed" {
  const views = states.map((state) => toStateView(state, cluster));
  if (views.some(isTrueOf)) return "unconfirmed";
  const reads = { linear: 0, irregular: 0 };
  let iteration = 0;

  /** Returns a value as it is in `iteration`, given how it is in the first two iterations. */
  function extrapolate(first: unknown, second: unknown): unknown {
    if (isEqual(first, second)) return first;
    if (typeof first === "number" && typeof second === "number") {
      reads.linear += 1;
      return first + iteration * (second - first);
    }
    const [from, to] = [first, second].map((value) => Object(value) as Record<string, unknown>);
    if (from !== first || to !== second || !isEqual(Object.keys(from!), Object.keys(to!))) {
      reads.irregular += 1;
      return second;
    }
    const copy = Array.isArray(first) ? [] : {};
    for (const key of Object.keys(from!)) {
      let kept: object | undefined;
      const get = () => {
        const value = kept ?? extrapolate(from![key], to![key]);
        if (typeof value === "object" && value !== null) kept = value;
        return value;
      };
      Object.defineProperty(copy, key, { enumerable: true, get });
    }
    return copy;
  }

  const period = (views.length - 1) / 2;
  for (const [i, first] of views.slice(0, period).entries()) {
    const view = extrapolate(first, views[i + period]) as StateView;
    for (let n = 0; n < farIterations.count; n += 1) {
      iteration = farIterations.first + n;
      if (isTrueOf(view) || reads.irregular > 0) return "unconfirmed";
      if (reads.linear === 0) break;
    }
  }
  return reads.linear === 0 ? "exact" : "sampled";
}
