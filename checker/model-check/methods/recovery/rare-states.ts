/**
 * Picks the states of a random execution from which suspect-finder.ts attempts to recover.
 *
 * An attempt costs far more than a step, and most states are alike: a leader and some followers that are
 * up to date. So states are classified by their *shape*, which is the kinds of member that are running.
 * For example, "a leader that is sending a snapshot, and a learner that is two terms behind" is one shape.
 * The shapes that have had the fewest attempts get the next ones.
 */

import { sortBy, uniq } from "es-toolkit";

import { noNode } from "#model/raft/ids.ts";
import { lastIndex, lastTerm } from "#model/raft/log.ts";
import { isPromotable } from "#model/raft/membership.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { ScheduleState } from "#checker/model-check/methods/sampling/schedule.ts";
import type { RandomRun } from "./random-run.ts";

const attemptsPerExecution = 4;

export class RarityFilter {
  readonly #timesTaken = new Map<string, number>();

  /**
   * Selects the runs whose shapes have been selected least often so far. Of several with one shape, it
   * takes the last.
   */
  takeRarest(runs: readonly RandomRun[]): RandomRun[] {
    const count = (shape: string): number => this.#timesTaken.get(shape) ?? 0;
    const runsByShape = new Map(runs.map((run) => [describeShape(run), run]));
    const rarest = sortBy([...runsByShape], [([shape]) => count(shape)]).slice(
      0,
      attemptsPerExecution,
    );
    for (const [shape] of rarest) this.#timesTaken.set(shape, count(shape) + 1);
    return rarest.map(([, run]) => run);
  }
}

/** Describes which kinds of member are running: their roles, their lag and their unfinished work. */
function describeShape(run: RandomRun): string {
  const nodes = run.listRunning();
  const kinds = nodes.map((node) => {
    const measureLag = (measure: (node: NodeState) => number, max: number): number =>
      Math.min(max, Math.max(...nodes.map(measure)) - measure(node));
    const hasUncommittedChange = node.log.runs.some(
      ({ change, last }) => change !== undefined && last > node.commit,
    );
    return [
      node.role === "leader",
      isPromotable(node, run.runner.rules),
      // One campaign closes a gap of one term, so we distinguish a gap of two or more.
      measureLag(({ term }) => term, 2),
      measureLag(({ log }) => lastTerm(log), 1),
      measureLag(({ log }) => lastIndex(log), 1),
      hasUncommittedChange,
      node.progress.some(({ state }) => state === "snapshot"),
      node.leadTransferee !== noNode,
      node.reads !== undefined,
      Object.values(node.own ?? {}).map(Boolean),
    ].join();
  });
  return uniq(kinds).sort().join();
}

/**
 * Tests whether a leader is about to resend entries that their receiver has committed, and so may
 * compact. That begins the liveness bug which etcd fixed in commit 8e6b989. Shapes do not capture it.
 */
export const resendsCommittedEntries = ({ nodes }: ScheduleState): boolean =>
  nodes.some(({ id: leader, term, progress }) =>
    progress.some(({ id, next }) => {
      const peer = nodes[id - 1]!;
      return id !== leader && peer.term === term && next <= peer.commit;
    }),
  );
