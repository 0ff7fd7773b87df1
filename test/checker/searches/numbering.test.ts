/** The numbering of terms and positions, on states made for it. */

import assert from "node:assert/strict";
import test from "node:test";

import { canonicalizeState, globalStateKey } from "../../../checker/explore/successors.ts";
import { createCluster, resolveSetup } from "../../../checker/check/setup.ts";
import type { ClusterTransitionSystem } from "../../../model/cluster/system.ts";
import { asIndex, noTerm, asTerm } from "../../../model/raft/ids.ts";
import { enqueueMessage } from "../../../model/cluster/member.ts";
import { createMessage } from "../../../model/raft/message.ts";
import {
  computeTermIndexRenumbering,
  serializeNumberingSignature,
} from "../../../model/reductions/renumbering.ts";
import type { NodeState } from "../../../model/raft/node.ts";

type State = ClusterTransitionSystem["initial"][number];

const nothingForgotten = { commits: [], appends: [], appending: [] };

const signature = (liveTerm: number, positions: readonly number[]): string =>
  serializeNumberingSignature({
    liveTerms: [liveTerm],
    extents: [],
    boundaries: [],
    positions,
    ...nothingForgotten,
  });

/** The gaps between positions, as they are numbered. */
function gaps(positions: readonly number[]): readonly number[] {
  const numbering = computeTermIndexRenumbering([signature(5, positions)]);
  const numbers = positions.map((at) => numbering?.indexOf(at) ?? at);
  return numbers.map((number, at) => number - (numbers[at - 1] ?? 0));
}

const far = 2 ** 20;

test("neighbours stay neighbours, and every gap of two or more is far", () => {
  assert.deepEqual(gaps([1, 2, 3]), [1, 1, 1]);
  assert.deepEqual(gaps([1, 3, 4]), [1, far, 1]);
  assert.deepEqual(gaps([2_602_517, 2_602_518, 2_603_551]), [1 + far, 1, far]);
  for (const gap of [2, 3, 100, far, 2 * far]) assert.deepEqual(gaps([1, 1 + gap]), [1, far]);
});

test("a position within a far gap is told, one at its end is not", () => {
  const isHit = (positions: readonly number[]): boolean | undefined =>
    computeTermIndexRenumbering([signature(5, positions)])?.isWithinFarGap;
  assert.equal(isHit([1, far]), true);
  assert.equal(isHit([1, far - 200]), true);
  assert.equal(isHit([1, 1 + far, 2 + 2 * far]), false);
  assert.equal(isHit([1, 400]), false);
});

test("a far gap that one more entry made shorter may be near or far; by more, it is not known", () => {
  const read = (positions: readonly number[], isNear: boolean) => {
    const numbering = computeTermIndexRenumbering([signature(5, positions)], true, false, isNear);
    return [numbering?.mayBeNear, (numbering?.indexOf(far) ?? 0) - (numbering?.indexOf(1) ?? 0)];
  };
  assert.deepEqual(
    [read([1, far], false), read([1, far], true)],
    [
      [true, far],
      [true, 1],
    ],
  );
  assert.equal(read([1, far - 1, far], false)[0], false);
  assert.equal(read([1, far, 2 * far - 1], false)[0], false);
});

const cluster = (): ClusterTransitionSystem =>
  createCluster(
    resolveSetup("etcd-3.4", { budgets: {}, searchConfig: { delay: "async", skew: "async" } }),
  );

const changed = (
  state: State,
  processIndex: number,
  change: (node: NodeState) => NodeState,
): State => ({
  ...state,
  localStates: state.localStates.map((localState, at) =>
    at === processIndex ? { ...localState, node: change(localState.node) } : localState,
  ),
});

/** All members at this term, with entries of the term before it, and an old vote request on its way. */
function withOldRequest(system: ClusterTransitionSystem, own: number, old: number): State {
  const [initial] = system.initial;
  const aged = initial.localStates.map((localState) => ({
    ...localState,
    node: { ...localState.node, term: asTerm(own) },
  }));
  const localStates = aged.map((localState, processIndex) => {
    const sender = aged[0];
    if (processIndex !== 2 || sender === undefined) return localState;
    const request = createMessage(localState.node.id, "MsgVote", sender.node, {
      term: asTerm(old),
    });
    return enqueueMessage(
      localState,
      request,
      resolveSetup("etcd-3.4", { budgets: {}, searchConfig: {} }).searchConfig,
    );
  });
  return { ...initial, localStates };
}

test("a message of an old term stays one: neither a local one, nor one of a living term", () => {
  const system = cluster();
  for (const [own, old] of [
    [155, 152],
    [155, 153],
    [153, 152],
    [900, 2],
    [155, 154],
  ] as const) {
    const { localStates } = canonicalizeState(system, withOldRequest(system, own, old));
    const request = localStates[2]?.inbox[0]?.message.term ?? noTerm;
    assert.ok(request > noTerm, `${own} ${old}`);
    assert.ok(request < (localStates[2]?.node.term ?? 0), `${own} ${old}`);
  }
});

test("what a leader sends next keeps its place, wherever no log ends", () => {
  const system = cluster();
  const [initial] = system.initial;
  const leader = initial.localStates.findIndex(({ node }) => node.role === "leader");
  const probing = (next: number): State =>
    changed(initial, leader, (node) => ({
      ...node,
      progress: node.progress.map((peer) => ({ ...peer, match: asIndex(0), next: asIndex(next) })),
    }));
  const keys = [1000, 1001, 500_000].map((next) =>
    globalStateKey(system, canonicalizeState(system, probing(next))),
  );
  assert.equal(new Set(keys).size, 1, "places far from all others are one");
  const [next, end] = [1000, 2_603_551].map((at) => {
    const { node } = canonicalizeState(system, probing(at)).localStates[leader] ?? {};
    return [node?.progress[0]?.next ?? 0, node?.log.runs[0]?.last ?? 0] as const;
  });
  assert.ok(next !== undefined && end !== undefined);
  assert.ok(next[0] < next[1], "below the last index");
  assert.equal(end[0], end[1], "at the last index");
});
