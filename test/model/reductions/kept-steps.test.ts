/**
 * Tests that no reduction drops a step that a property could notice.
 *
 * To compare verdicts is not enough. A correct release holds with and without a reduction, even if that
 * drops every step in which a leader serves a read and also sends. So this test compares the kinds of
 * step that the two searches take. It does so on every kind of network, since each gives a step other
 * effects: only a synchronous one, for example, counts the messages that a step sends.
 */

import { uniq } from "es-toolkit";
import { describe, expect, test } from "vitest";

import { clusterStateKey } from "#model/cluster/cluster.ts";
import { overrideSearchConfig, type SearchConfigOverrides } from "#model/cluster/config.ts";
import type { ModelMemberTransition } from "#model/cluster/member-transition.ts";
import type { Member } from "#model/cluster/member.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { ClusterState, ClusterTransitionSystem } from "#model/cluster/system.ts";
import { createCluster } from "#model/reductions/compose.ts";
import {
  reductionRegistry,
  reductionSwitches,
  selectReductions,
  type ReductionName,
} from "#model/reductions/registry.ts";
import { computeSuccessors, listCanonicalForms } from "#model/system/successors.ts";
import { createScenario } from "#test/support/builders.ts";
import { buildModelSetup, type ModelSetupOptions } from "#test/support/model.ts";
import { selectBySuite } from "#test/support/suite.ts";
import type { ScenarioFile } from "#traces/format/input-files.ts";

const networks = {
  synchronous: { delay: "sync" },
  delayed: { delay: 0 },
  untimed: { delay: "async", skew: "async", timers: "free" },
} satisfies Record<string, SearchConfigOverrides>;
type Network = keyof typeof networks;

/** A model in which a reduction has something to merge, and the networks on which it applies. */
interface Comparison {
  readonly scenario: ScenarioFile;
  readonly request?: SearchConfigOverrides;
  readonly budgets?: ModelSetupOptions["budgets"];
  readonly networks: readonly Network[];
}

const timed = ["synchronous", "delayed"] as const;
const all = [...timed, "untimed"] as const;
const leaderless = createScenario("--");

/** A follower that lacks an entry, so that the answer to a heartbeat makes its leader send. */
const withLaggingFollower = ({ cluster, ...scenario }: ScenarioFile): ScenarioFile => ({
  ...scenario,
  cluster: cluster!.with(1, { ...cluster![1]!, commit: 1, log: [{ term: 2, last: 1 }] }),
});

/** A new reduction does not compile until it has a row here. */
const comparisons: Record<ReductionName, Comparison> = {
  "lazy timeouts": { scenario: leaderless, networks: timed },
  "term normalization": { scenario: leaderless, networks: all },
  symmetry: { scenario: leaderless, request: { symmetry: true }, networks: all },
  "partial order": {
    scenario: createScenario("---", 2),
    request: { maxCampaigns: 1 },
    networks: timed,
  },
  "unread values": { scenario: leaderless, request: { abstraction: "progress" }, networks: timed },
  "stable leader": { scenario: leaderless, request: { abstraction: "safety" }, networks: timed },
  "down members": {
    scenario: createScenario("x--"),
    request: { abstraction: "progress" },
    networks: all,
  },
  "finished reads": {
    scenario: withLaggingFollower(createScenario("Lf")),
    request: { abstraction: "reads", maxCampaigns: 0 },
    budgets: { reads: 1 },
    networks: all,
  },
  "dead messages": { scenario: leaderless, networks: ["untimed"] },
};

function buildSetup({ scenario, request, budgets }: Comparison, network: Network): ModelSetup {
  const timerBudgets = network === "untimed" ? { expiries: 2, heartbeats: 1 } : {};
  const setup = buildModelSetup("etcd-3.4", {
    scenario,
    searchConfig: { maxCampaigns: 2, ...networks[network], ...request },
  });
  const allBudgets = { ...setup.scenario.budgets, ...timerBudgets, ...budgets };
  return { ...setup, scenario: { ...setup.scenario, budgets: allBudgets } };
}

/** Describes a step without its numbers and IDs. Returns null if no property could notice it. */
function describeStep({ node: before }: Member, step: ModelMemberTransition): string | null {
  const after = step.localState.node;
  const effects = [
    after.role !== before.role && `becomes ${after.role}`,
    after.term !== before.term && "raises its term",
    after.vote !== before.vote && "changes its vote",
    step.readStates !== undefined && "serves a read",
  ].filter(Boolean);
  if (effects.length === 0) return null;

  const input = step.action.kind === "deliver" ? step.action.message.type : step.kind;
  const sent = uniq(step.sent.map(({ type }) => type));
  return `on ${input}, a ${before.role} ${effects.join(", ")} and sends [${sent.join()}]`;
}

/** Lists the steps that a search takes from a state: an ample one if there is any, and otherwise all. */
function listSearchedSteps(cluster: ClusterTransitionSystem, state: ClusterState) {
  const { steps } = computeSuccessors(cluster, state);
  for (const [processIndex, member] of state.localStates.entries()) {
    const { transitions, ample } = cluster.transitions(processIndex, member);
    if (ample === null) continue;
    const action = JSON.stringify(transitions[ample]!.action);
    const chosen = steps.filter(({ transition }) => JSON.stringify(transition.action) === action);
    if (chosen.length > 0) return chosen;
  }
  return steps;
}

/** Once every read has been served, no step matters to LinearizableReads. */
const hasServedAllReads = ({ shared, localStates }: ClusterState): boolean =>
  shared.remainingBudget.reads === 0 &&
  localStates.some(({ serverReads }) => serverReads?.waiting.length === 0);

/** Searches a model to its end. Returns its graph, and the kinds of its noticeable steps. */
function search(setup: ModelSetup) {
  const cluster = createCluster(setup);
  const states = new Map([["initial", cluster.initial[0]]]);
  const kinds = new Set<string>();
  let steps = 0;
  for (const state of states.values()) {
    for (const { processIndex, transition, after } of listSearchedSteps(cluster, state)) {
      steps += 1;
      const kind = describeStep(state.localStates[processIndex]!, transition);
      if (kind !== null && !hasServedAllReads(state)) kinds.add(kind);
      for (const form of listCanonicalForms(cluster, after))
        states.set(clusterStateKey(form), form);
    }
  }
  return { graph: { steps, states: [...states.keys()].sort() }, kinds: [...kinds].sort() };
}

describe.for(Object.keys(comparisons) as ReductionName[])("%s", (name) => {
  const comparison = comparisons[name];

  test("is compared on every network on which it applies", () => {
    const applies = (network: Network) =>
      selectReductions(buildSetup(comparison, network)).includes(name);
    expect(all.filter(applies)).toEqual(comparison.networks);
  });

  const compared = selectBySuite({
    fast: comparison.networks.slice(0, 1),
    slow: comparison.networks,
  });
  test.for(compared)("keeps every kind of step if the network is %s", (network) => {
    const setup = buildSetup(comparison, network);
    const switchOff = reductionSwitches[reductionRegistry[name].option];
    const reduced = search(setup);
    const full = search({
      ...setup,
      searchConfig: overrideSearchConfig(setup.searchConfig, switchOff),
    });

    expect(reduced.kinds).toEqual(full.kinds);
    // The comparison shows nothing unless the reduction did something, and some step was at stake.
    expect(reduced.graph).not.toEqual(full.graph);
    expect(full.kinds).not.toEqual([]);
  });
});
