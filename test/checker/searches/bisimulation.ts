/** Counts the equivalence classes of states under progress, which an exact reduction preserves. */

import type { SearchResult } from "../../../checker/explore/explore.ts";
import { isDisruptiveServer } from "../../../checker/properties/invariants.ts";
import type { ClusterEnvironment } from "../../../model/cluster/environment.ts";
import { edgeLabelBits, decodeStepDownSender } from "../../../model/cluster/edge-labels.ts";
import type { Member } from "../../../model/cluster/member.ts";

type Found = SearchResult<Member, ClusterEnvironment>;

/** An edge as progress sees it, and where it leads. */
interface Edge {
  readonly shows: number;
  readonly to: number;
}

const disturbance = 1 << 5;

function edgesOf({ graph, stateAt }: Found): readonly (readonly Edge[])[] {
  if (graph === null) throw new Error("the search kept no graph");
  const { states, starts, targets, edgeLabels: all } = graph;
  const shown = (source: number, own: number): number => {
    const isDeposed = (own & edgeLabelBits.stepDown) !== 0 && decodeStepDownSender(own) !== 0;
    const isDisturbance =
      isDeposed && isDisruptiveServer(stateAt(source).localStates, decodeStepDownSender(own));
    // What is settled is one state, whatever may still be lost there.
    return (own & (disturbance - 1) & ~edgeLabelBits.fault) | (isDisturbance ? disturbance : 0);
  };
  return Array.from({ length: states }, (_, source) =>
    Array.from({ length: (starts[source + 1] ?? 0) - (starts[source] ?? 0) }, (_none, at) => {
      const edge = (starts[source] ?? 0) + at;
      return { shows: shown(source, all[edge] ?? 0), to: targets[edge] ?? 0 };
    }),
  );
}

/**
 * The classes of branching bisimilarity, by refinement with signatures (Blom and Orzan, 2003): states are
 * alike if what they can come to show is, after steps that show nothing and stay in their class. The
 * graph must be whole, and have no cycle of steps that show nothing.
 */
export function countBisimulationClasses(found: Found): number {
  const edges = edgesOf(found);
  let classes: readonly number[] = Array.from(
    found.flagStates((_processIndex, { up, node }) => up && node.role === "leader"),
  );
  const order = silentTargetsFirst(edges, classes);
  for (let count = new Set(classes).size; ;) {
    const [before, signatures] = [classes, new Map<string, number>()];
    const sets: (readonly string[])[] = [];
    const next: number[] = [];
    for (const state of order) {
      const own = (edges[state] ?? []).flatMap(({ shows, to }) =>
        shows === 0 && before[to] === before[state] ? (sets[to] ?? []) : [`${shows}.${before[to]}`],
      );
      const set = [...new Set(own)].sort();
      const signature = `${before[state]} ${set.join()}`;
      sets[state] = set;
      next[state] = signatures.get(signature) ?? signatures.size;
      signatures.set(signature, next[state] ?? 0);
    }
    if (signatures.size === count) return count;
    count = signatures.size;
    classes = next;
  }
}

/** Every state after those to which it has a step that shows nothing. */
function silentTargetsFirst(
  edges: readonly (readonly Edge[])[],
  flags: readonly number[],
): readonly number[] {
  const order: number[] = [];
  const sources: number[][] = edges.map(() => []);
  const left = edges.map((own, state) => {
    const silent = own.filter(({ shows, to }) => shows === 0 && flags[to] === flags[state]);
    for (const { to } of silent) sources[to]?.push(state);
    return silent.length;
  });
  left.forEach((count, state) => {
    if (count === 0) order.push(state);
  });
  for (const state of order) {
    for (const source of sources[state] ?? []) {
      left[source] = (left[source] ?? 0) - 1;
      if (left[source] === 0) order.push(source);
    }
  }
  if (order.length < edges.length) throw new Error("a cycle of steps that show nothing");
  return order;
}
