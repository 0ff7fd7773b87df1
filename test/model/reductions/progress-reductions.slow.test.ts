/** The slow cases of progress-reductions.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { verifyTrace } from "#checker/replay/verify.ts";
import { Limits } from "#checker/explore/limits.ts";
import { createUnreducedStateMachine } from "#checker/methods/exhaustive/concretize.ts";
import {
  propagateFlagsToPredecessors,
  flagStatesWithEdge,
  findSccsCached,
} from "#checker/methods/exhaustive/scc.ts";
import { safetyProperties } from "#checker/properties/properties.ts";
import { mutantVariants } from "#checker/variants/mutants.ts";
import type { SearchConfigOverrides } from "#model/cluster/config.ts";
import { edgeLabelFlags } from "#model/cluster/edge-labels.ts";
import type { Member } from "#model/cluster/member.ts";
import { isLogAtLeastAsUpToDate, lastIndex, lastTerm } from "#model/raft/log.ts";
import { createCluster } from "#model/reductions/compose.ts";
import { recordsAction } from "#traces/format/record.ts";
import { exploreWithTestDefaults } from "#test/checker/explore/search-helpers.ts";
import { buildModelSetup, checkSetup } from "#test/support/model.ts";
import { createMutantStep } from "#test/support/mutants.ts";
import { buildSetup, createStabilityDetector } from "./progress-reductions.support.ts";

test("no campaign or step-down is reachable from a state detected as stable, even on networks with delay", async () => {
  for (const [variant, electionTick, searchConfig] of [
    ["etcd-3.4", 5, { delay: 1 }],
    ["etcd-3.5", 5, { delay: 0 }],
  ] as const) {
    const setup = buildSetup(variant, electionTick, searchConfig);
    const limits = { maxStates: 600_000 };
    const { graph, states, stateAt } = await exploreWithTestDefaults(createCluster(setup), {
      keepsGraph: true,
      limits,
    });
    assert.ok(graph !== null);
    const destabilizing = edgeLabelFlags.campaign | edgeLabelFlags.stepDown;
    const flags = flagStatesWithEdge(graph, 0, (labels) => (labels & destabilizing) !== 0);
    propagateFlagsToPredecessors(graph, findSccsCached(graph, 0), 0, flags);
    const isDetected = createStabilityDetector(setup);
    const detected = Array.from({ length: states }, (_, i) => i).filter((i) =>
      isDetected(stateAt(i)),
    );
    assert.deepEqual(
      detected.filter((i) => flags[i] === 1),
      [],
      variant,
    );
    assert.ok(detected.length > 100, `${variant}: ${detected.length} of ${states}`);
  }
});

/**
 * Summarizes the members' roles and the relative order of their terms and logs. The summary does
 * not change if members are permuted, or if terms and indexes are renumbered.
 */
function describeMembers(members: readonly Member[]): string {
  const rankIn = (values: readonly number[]) => (value: number) =>
    values.filter((candidate) => candidate < value).length;
  const isOlder = (a: Member, b: Member): boolean =>
    !isLogAtLeastAsUpToDate(b.node.log, lastTerm(a.node.log), lastIndex(a.node.log));
  const terms = rankIn([...new Set(members.map(({ node }) => node.term))]);
  const positions = members.flatMap(({ node }) => [node.commit, lastIndex(node.log)]);
  const position = rankIn([...new Set(positions)]);
  return members
    .map((member) => {
      const { role, term, commit, log } = member.node;
      const older = members.filter((other) => isOlder(other, member)).length;
      const observedRole = role === "preCandidate" ? "follower" : role;
      return [observedRole, terms(term), position(commit), position(lastIndex(log)), older].join();
    })
    .sort()
    .join(" ");
}

/** Tests whether the highest term has no leader. */
function isLeaderless(members: readonly Member[]): boolean {
  const termOf = ({ node }: Member): number => node.term;
  const leaders = members.filter(({ node }) => node.role === "leader");
  return Math.max(0, ...leaders.map(termOf)) < Math.max(...members.map(termOf));
}

test("the safety abstraction reaches every combination of roles, terms and logs in which the highest term has no leader", async () => {
  for (const [variant, bounds] of [
    ["etcd-3.4", { maxCampaigns: 1 }],
    ["etcd-3.4+prevote", { delay: "sync" }],
    ["etcd-3.4", { delay: "sync", loss: 1 }],
    ["etcd-3.1.4", { delay: "sync" }],
  ] as const) {
    const observeStates = async (
      searchConfig: SearchConfigOverrides,
    ): Promise<ReadonlySet<string>> => {
      const { states, stateAt } = await exploreWithTestDefaults(
        createCluster(
          buildSetup(variant, "loss" in bounds ? 4 : 3, { ...bounds, ...searchConfig }),
        ),
      );
      const all = Array.from({ length: states }, (_, i) => stateAt(i).localStates);
      return new Set(all.filter(isLeaderless).map(describeMembers));
    };
    const reduced = await observeStates({ abstraction: "safety", symmetry: true });
    const missed = [...(await observeStates({}))].filter(
      (observation) => !reduced.has(observation),
    );
    assert.deepEqual(missed, [], variant);
  }
});

/** Returns the properties that the bug of a mutant violates. */
async function listViolatedProperties(
  mutant: string,
  variant: string,
  searchConfig: SearchConfigOverrides,
): Promise<readonly string[]> {
  const system = createCluster(
    buildSetup(variant, 4, { delay: "sync", ...searchConfig }),
    createMutantStep(mutant),
  );
  // Only a mutant that keeps truncating its log has more states, and it never runs out of them.
  const options = { properties: safetyProperties, limits: { maxStates: 30_000 } };
  const { violations, stopReason } = await exploreWithTestDefaults(system, options);
  assert.ok(stopReason === null || violations.some(Boolean), mutant);
  return safetyProperties.flatMap(({ name }, i) => (violations[i] === null ? [] : [name]));
}

test("the safety abstraction preserves each mutant's violations", async () => {
  for (const [bounds, minimum] of [
    [{ loss: 0 }, 5],
    [{ loss: 1, maxCampaigns: 1 }, 6],
  ] as const) {
    let violated = 0;
    for (const { name } of mutantVariants) {
      const full = await listViolatedProperties(name, "etcd-3.4", bounds);
      const reduced = await listViolatedProperties(name, "etcd-3.4", {
        ...bounds,
        abstraction: "safety",
        symmetry: true,
      });
      assert.deepEqual(reduced, full, `${name}, loss ${bounds.loss}`);
      violated += Math.min(1, full.length);
    }
    assert.ok(
      violated >= minimum,
      `only ${violated} mutations violate a property with ${bounds.loss} losses`,
    );
  }
});

test("a lasso found on a network without delay, reordering or loss also replays on the requested network, which allows all three", async () => {
  const progress = ["StepDowns", "TimeToStableLeader", "EventuallyStableLeader"];
  // In etcd 3.4, leaders step down forever only if timeouts keep colliding.
  const searchConfig = { delay: 1, order: "any", loss: 1, fairTimeouts: false } as const;
  const run = new Limits({ maxStates: 100_000 });
  const setup = buildModelSetup("etcd-3.4", { searchConfig });
  const { results, traces } = await checkSetup(setup, progress, run);
  assert.deepEqual(
    results.map(({ verdict }) => verdict),
    progress.map(() => "violated"),
  );
  const permissive = createUnreducedStateMachine(createCluster(setup));
  for (const trace of Object.values(traces)) {
    assert.ok(verifyTrace(trace, null).ok);
    const states = [permissive.initial];
    for (const recorded of trace.steps) {
      const next = permissive
        .successors(states.at(-1) ?? permissive.initial)
        .find(({ action }) => recordsAction(recorded, action, trace.members));
      states.push(
        (next ?? assert.fail(`the permissive network does not allow step ${recorded.index}`)).after,
      );
    }
    const cycle = [states[trace.claim.cycle?.start ?? 0], states.at(-1)].map(
      (state) => state && permissive.canonicalKey(state),
    );
    assert.equal(cycle[0], cycle[1]);
  }
});
