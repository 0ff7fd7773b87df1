/** Tests when a rolling restart acts, and which step-downs count against a healthy mixed-version cluster. */

import { uniq } from "es-toolkit";
import { expect, test } from "vitest";

import { buildRollout } from "#checker/model-check/options/build-rollout.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import type { ClusterAction } from "#model/cluster/actions.ts";
import { overrideSearchConfig } from "#model/cluster/config.ts";
import { edgeLabelFlags } from "#model/cluster/edge-labels.ts";
import { createSharedEffect } from "#model/cluster/member-transition.ts";
import type { Member } from "#model/cluster/member.ts";
import { startPath, type Path } from "#model/cluster/path.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import { planFor, selectTasks } from "#test/support/plan.ts";

/** Begins in a healthy cluster that member 1 leads. Neither variant has PreVote. A short timeout saves steps. */
function createModel(search: string) {
  const rollout = buildRollout(resolveVariant("etcd-3.4"), resolveVariant("etcd-3.5+no-prevote"));
  const { setup } = selectTasks(planFor(rollout, { electionTick: 3 }), search).tasks[0]!;
  const searchConfig = overrideSearchConfig(setup.searchConfig, { countedStepDowns: 1 });
  return createReducedCluster({ ...setup, searchConfig });
}

const begin = (search: string): Path => startPath(createModel(search));

const listActors = (path: Path, kind: ClusterAction["kind"]): number[] =>
  uniq(path.listEnabled().flatMap(({ action }) => (action.kind === kind ? action.member : [])));

/** Takes a step of each kind at one member, and after each delivers all messages. */
function take(path: Path, member: number, ...kinds: readonly ClusterAction["kind"][]): void {
  for (const kind of kinds) {
    expect(path.take(({ action }) => action.kind === kind && action.member === member)).toBe(true);
    while (path.take(({ action }) => action.kind === "deliver"));
  }
}

test.for([
  ["leader-last", [2, 3]],
  ["any-order", [1, 2, 3]],
] as const)("in %s, the operator may first stop %j", ([search, members]) => {
  expect(listActors(begin(search), "crash")).toEqual(members);
});

test("the next restart waits for a heartbeat after the timer's fast-forward", () => {
  const path = begin("any-order");
  take(path, 2, "crash");
  expect(listActors(path, "crash")).toEqual([]);
  take(path, 2, "restart");
  expect(path.steps.at(-1)!.action).toMatchObject({ upgrades: true });

  take(path, 1, "tick");
  expect(listActors(path, "crash")).toEqual([]);
  take(path, 2, "peersConnect", "advance", "tick");
  take(path, 3, "tick");
  expect(listActors(path, "crash")).toEqual([]);
  take(path, 1, "tick");
  expect(listActors(path, "crash")).toEqual([1, 3]);
});

test("on the way to a mixture, only the first restart may be the leader's", () => {
  const path = begin("any-mixture");
  take(path, 2, "crash", "restart", "peersConnect", "advance", "tick");
  take(path, 3, "tick");
  take(path, 1, "tick");
  expect(listActors(path, "crash")).toEqual([3]);
});

test("the operator asks only the leader for a transfer, and does not cancel its own handover", () => {
  const cluster = createModel("any-mixture");
  const [leader, follower] = cluster.initial[0].localStates as [Member, Member];
  const listTargets = (member: Member) =>
    cluster
      .transitions(member.node.id - 1, member)
      .transitions.flatMap(({ action }) => (action.kind === "transfer" ? action.to : []));

  expect(listTargets(follower)).toEqual([]);
  expect(listTargets(leader)).toEqual([2, 3]);
  const leadTransferee = follower.node.id;
  expect(listTargets({ ...leader, node: { ...leader.node, leadTransferee } })).toEqual([2]);
});

test("a transfer is the operator's last act", () => {
  const path = begin("any-mixture");
  expect(listActors(path, "crash")).toEqual([1, 2, 3]);
  take(path, 1, "transfer");
  expect(path.state.localStates[1]!.node.role).toBe("leader");
  expect(path.state.shared.stepDowns).toBe(0);
  expect([...listActors(path, "crash"), ...listActors(path, "transfer")]).toEqual([]);
});

test.for([
  ["leader-last", 1],
  ["any-mixture", 0],
] as const)("in %s, the restart of a follower can cause %i step-down", ([search, count]) => {
  const path = begin(search);
  take(path, 2, "crash");
  // The new member comes back just after a heartbeat, and times out before the next one.
  take(path, 1, "tick");
  take(path, 2, "restart", "peersConnect", "advance", "tick");
  take(path, 3, "tick");
  const campaigns = path.take(({ edgeLabels }) => (edgeLabels & edgeLabelFlags.campaign) !== 0);
  expect(campaigns).toBe(count === 1);
  while (path.take(({ action }) => action.kind === "deliver"));
  take(path, 1, "tick");
  expect(path.state.shared.stepDowns).toBe(count);
});

test("in any-mixture, a step-down counts only after the request for a transfer", () => {
  const cluster = createModel("any-mixture");
  const path = startPath(cluster);
  const stepDown = createSharedEffect(path.state.localStates[0]!, {}, 0, 1);
  const countStepDown = () => cluster.guard(path.state.shared, stepDown).shared!.stepDowns;
  expect(countStepDown()).toBe(0);
  take(path, 1, "transfer");
  expect(countStepDown()).toBe(1);
});
