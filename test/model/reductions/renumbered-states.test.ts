/**
 * Tests the renumbering of terms and log indexes on staged states. Renumbering keeps adjacent
 * indexes adjacent, and gives every larger gap the same fixed length (`largeGap` in
 * gaps.ts).
 */

import { expect, test } from "vitest";

import { canonicalizeState } from "#model/system/successors.ts";
import { buildModelSetup } from "#test/support/model.ts";
import { clusterStateKey } from "#model/cluster/cluster.ts";
import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import { asLogIndex, noTerm, asTerm } from "#model/raft/ids.ts";
import { enqueueMessage } from "#model/cluster/inbox.ts";
import { createMessage } from "#model/raft/message.ts";
import { computeTermIndexRenumbering } from "#model/reductions/renumbering.ts";
import { serializeTermIndexSignature } from "#model/reductions/term-index-signature.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import type { NodeState } from "#model/raft/node.ts";

type State = ClusterTransitionSystem["initial"][number];

const emptyFields = { commits: [], appends: [], appending: [] };

const buildSignature = (liveTerm: number, positions: readonly number[]): string =>
  serializeTermIndexSignature({
    liveTerms: [liveTerm],
    extents: [],
    boundaries: [],
    positions,
    ...emptyFields,
  });

/** Returns the gaps between log indexes after renumbering. */
function computeGaps(positions: readonly number[]): readonly number[] {
  const numbering = computeTermIndexRenumbering([buildSignature(5, positions)]);
  const numbers = positions.map((index) => numbering?.indexOf(index) ?? index);
  return numbers.map((number, i) => number - (numbers[i - 1] ?? 0));
}

const largeGap = 2 ** 20;

test("adjacent indexes stay adjacent, and every larger gap gets the same fixed length", () => {
  expect(computeGaps([1, 2, 3])).toStrictEqual([1, 1, 1]);
  expect(computeGaps([1, 3, 4])).toStrictEqual([1, largeGap, 1]);
  expect(computeGaps([2_602_517, 2_602_518, 2_603_551])).toStrictEqual([1 + largeGap, 1, largeGap]);
  for (const gap of [2, 3, 100, largeGap, 2 * largeGap])
    expect(computeGaps([1, 1 + gap])).toStrictEqual([1, largeGap]);
});

test("isWithinLargeGap is set if a gap is slightly shorter than largeGap, but not if it equals largeGap or is much shorter", () => {
  const isHit = (positions: readonly number[]): boolean | undefined =>
    computeTermIndexRenumbering([buildSignature(5, positions)])?.isWithinLargeGap;
  expect(isHit([1, largeGap])).toBe(true);
  expect(isHit([1, largeGap - 200])).toBe(true);
  expect(isHit([1, 1 + largeGap, 2 + 2 * largeGap])).toBe(false);
  expect(isHit([1, 400])).toBe(false);
});

test("mayBeSmall is set only if exactly one gap of length largeGap has shrunk, and by only one entry", () => {
  const renumber = (positions: readonly number[], isNear: boolean) => {
    const numbering = computeTermIndexRenumbering([buildSignature(5, positions)], {
      abstractsTerms: true,
      assumesShrunkIsSmall: isNear,
    });
    return [
      numbering?.mayBeSmall,
      (numbering?.indexOf(largeGap) ?? 0) - (numbering?.indexOf(1) ?? 0),
    ];
  };
  expect([renumber([1, largeGap], false), renumber([1, largeGap], true)]).toStrictEqual([
    [true, largeGap],
    [true, 1],
  ]);
  expect(renumber([1, largeGap - 1, largeGap], false)[0]).toBe(false);
  expect(renumber([1, largeGap, 2 * largeGap - 1], false)[0]).toBe(false);
});

const createAsyncCluster = (): ClusterTransitionSystem =>
  createReducedCluster(
    buildModelSetup("etcd-3.4", { budgets: {}, searchConfig: { delay: "async", skew: "async" } }),
  );

const updateNode = (
  state: State,
  processIndex: number,
  change: (node: NodeState) => NodeState,
): State => ({
  ...state,
  localStates: state.localStates.map((localState, i) =>
    i === processIndex ? { ...localState, node: change(localState.node) } : localState,
  ),
});

/**
 * Returns the initial state with every member at `term`, and a MsgVote with term `staleTerm` in
 * flight.
 */
function withStaleRequest(system: ClusterTransitionSystem, term: number, staleTerm: number): State {
  const [initial] = system.initial;
  const updated = initial.localStates.map((localState) => ({
    ...localState,
    node: { ...localState.node, term: asTerm(term) },
  }));
  const localStates = updated.map((localState, processIndex) => {
    const sender = updated[0];
    if (processIndex !== 2 || sender === undefined) return localState;
    const request = createMessage(localState.node.id, "MsgVote", sender.node, {
      term: asTerm(staleTerm),
    });
    return enqueueMessage(
      localState,
      request,
      buildModelSetup("etcd-3.4", { budgets: {}, searchConfig: {} }).searchConfig,
    );
  });
  return { ...initial, localStates };
}

test("renumbering keeps a stale message's term above 0 and below the current term", () => {
  const system = createAsyncCluster();
  for (const [term, staleTerm] of [
    [155, 152],
    [155, 153],
    [153, 152],
    [900, 2],
    [155, 154],
  ] as const) {
    const { localStates } = canonicalizeState(system, withStaleRequest(system, term, staleTerm));
    const request = localStates[2]?.inbox[0]?.message.term ?? noTerm;
    expect(request > noTerm, `${term} ${staleTerm}`).toBe(true);
    expect(request < (localStates[2]?.node.term ?? 0), `${term} ${staleTerm}`).toBe(true);
  }
});

test("renumbering preserves the order of a peer's next index and the leader's last index", () => {
  const system = createAsyncCluster();
  const [initial] = system.initial;
  const leader = initial.localStates.findIndex(({ node }) => node.role === "leader");
  const withNextIndex = (next: number): State =>
    updateNode(initial, leader, (node) => ({
      ...node,
      progress: node.progress.map((peer) => ({
        ...peer,
        match: asLogIndex(0),
        next: asLogIndex(next),
      })),
    }));
  const keys = [1000, 1001, 500_000].map((next) =>
    clusterStateKey(canonicalizeState(system, withNextIndex(next))),
  );
  expect(new Set(keys).size, "indexes far from all others must have the same canonical form").toBe(
    1,
  );
  const [next, end] = [1000, 2_603_551].map((index) => {
    const { node } = canonicalizeState(system, withNextIndex(index)).localStates[leader] ?? {};
    return [node?.progress[0]?.next ?? 0, node?.log.runs[0]?.last ?? 0] as const;
  });
  expect.assert(next !== undefined && end !== undefined);
  expect(next[0] < next[1], "the next index must stay below the last index").toBe(true);
  expect(end[0], "the next index must stay equal to the last index").toBe(end[1]);
});
