/** The abstractions preserve results and equivalence classes of states. */

import assert from "node:assert/strict";
import test from "node:test";

import {
  defaultProgressPropertyNames,
  analyzeProgressProperties,
} from "../../../checker/analysis/progress.ts";
import {
  flagBackwardReachable,
  flagStatesWithEdge,
  findSccsCached,
} from "../../../checker/analysis/scc.ts";
import { findStableStates } from "../../../checker/analysis/liveness.ts";
import { evaluateProperties } from "../../../checker/check/evaluate.ts";
import { createStateMachine } from "../../../checker/check/concretize.ts";
import { verifyTrace } from "../../../checker/check/replay.ts";
import { createSilentContext } from "../../../checker/check/search-context.ts";
import { createCluster, resolveSetup } from "../../../checker/check/setup.ts";
import type { ModelSetup } from "../../../checker/check/setup.ts";
import { noSearchLimits } from "../../../checker/explore/explore.ts";
import type { Member } from "../../../model/cluster/member.ts";
import { isLogAtLeastAsUpToDate, lastIndex, lastTerm } from "../../../model/raft/log.ts";
import { clusterSettingsOf } from "../../../model/cluster/scenarios.ts";
import { edgeLabelBits } from "../../../model/cluster/edge-labels.ts";
import type { SearchConfigOverrides } from "../../../model/cluster/config.ts";
import { createStableLeaderReduction } from "../../../model/reductions/stable-leader.ts";
import { findProgressProperty, safetyProperties } from "../../../checker/properties/properties.ts";
import type { Trace } from "../../../traces/schema/documents.ts";
import type { MachineState } from "../../../traces/trace/record.ts";
import { isJsonEqual } from "../../../traces/util/json-diff.ts";
import { mutationNames } from "../../../model/raft/rules.ts";
import type { MutationName } from "../../../model/raft/rules.ts";
import { countBisimulationClasses } from "./bisimulation.ts";
import { exploreWithTestDefaults } from "./search-helpers.ts";
import { isSlowSuite, slowTest } from "../../support/suite.ts";

const asked = (variant: string, electionTick: number, searchConfig: SearchConfigOverrides) =>
  resolveSetup(variant, { electionTick, budgets: {}, searchConfig });

const found = (variant: string, electionTick: number, searchConfig: SearchConfigOverrides) =>
  exploreWithTestDefaults(createCluster(asked(variant, electionTick, searchConfig)), {
    keepsGraph: true,
  });

type Case = readonly [variant: string, electionTick: number, searchConfig: SearchConfigOverrides];

const cases: readonly Case[] = [
  ["etcd-3.1.4", 3, { delay: "sync", maxCampaigns: 2 }],
  ["etcd-3.4", 4, { delay: "sync" }],
  ["etcd-3.4", 3, { delay: "sync", order: "any" }],
  ["etcd-3.6", 3, { delay: "sync" }],
  ["etcd-3.4", 4, { delay: "sync", loss: 1, maxCampaigns: 1 }],
  // Those of 3.5 are the rules of 3.4 with pre-vote.
  ...(isSlowSuite
    ? ([
        ["etcd-3.5", 3, { delay: "sync" }],
        ["etcd-3.4", 4, { delay: "sync", loss: 1 }],
        ["etcd-3.4", 3, { delay: 0, maxCampaigns: 1 }],
        ["etcd-3.4", 4, { delay: "sync", loss: 1, order: "any" }],
        ["etcd-3.4", 4, { delay: 0, loss: 1, maxCampaigns: 1 }],
      ] as const)
    : []),
];

for (const [variant, electionTick, searchConfig] of cases) {
  const title = `${variant}, election tick ${electionTick}, ${JSON.stringify(searchConfig)}`;

  test(`reduced, the graph has the same answers and as many classes: ${title}`, async () => {
    const [whole, reduced] = [
      await found(variant, electionTick, searchConfig),
      await found(variant, electionTick, { ...searchConfig, abstraction: "progress" }),
    ];
    assert.ok(reduced.states < whole.states);
    const answers = [whole, reduced].map((one) => {
      const { worst, liveness } = analyzeProgressProperties(one);
      const most = worst.map((one) => one.worst ?? one.atLeast);
      return [most, liveness.map(({ verdict }) => verdict)];
    });
    assert.deepEqual(answers[0], answers[1]);
    assert.equal(countBisimulationClasses(reduced), countBisimulationClasses(whole));
  });
}

/** Is a state of this question told to be settled? */
function tellingSettled({
  variant,
  scenario,
  searchConfig,
}: ModelSetup): (state: MachineState) => boolean {
  const rules = { ...variant.rules, ...clusterSettingsOf(scenario) };
  const settling = createStableLeaderReduction(rules, searchConfig, scenario.budgets);
  return ({ localStates }) =>
    settling !== null && settling.findStableLeader(localStates.map(settling.localView)) !== null;
}

test("detects only stable clusters as stable, and a sufficient share of them", async () => {
  for (const [variant, electionTick, searchConfig] of cases) {
    if (searchConfig.maxCampaigns !== undefined) continue;
    const isSettled = tellingSettled(asked(variant, electionTick, searchConfig));
    const { graph, states, stateAt, flagStates } = await found(variant, electionTick, searchConfig);
    assert.ok(graph !== null);
    const hasLeader = flagStates((_processIndex, { up, node }) => up && node.role === "leader");
    // What is settled bears the losses that may still come.
    const stable = findStableStates(graph, hasLeader, {
      destabilizing: edgeLabelBits.campaign | edgeLabelBits.stepDown,
      faults: 0,
    });
    let told = 0;
    for (let state = 0; state < states; state += 1) {
      if (!isSettled(stateAt(state))) continue;
      assert.equal(stable[state], 1, `${variant}: state ${state} is settled but not stable`);
      told += 1;
    }
    const all = stable.reduce((sum, flag) => sum + flag, 0);
    // The reduction always allows for the whole loss budget, even once it is spent.
    const least = (searchConfig.loss ?? 0) > 0 ? 1 / 3 : 0.85;
    assert.ok(told > least * all, `${variant}: ${told} of ${all}`);
  }
});

slowTest("no campaign follows a detected stable state, even on slow networks", async () => {
  for (const [variant, electionTick, searchConfig] of [
    ["etcd-3.4", 5, { delay: 1 }],
    ["etcd-3.5", 5, { delay: "sync", loss: 2 }],

    ["etcd-3.5", 5, { delay: 0, loss: 1 }],
    ["etcd-3.6", 6, { delay: 1, loss: 1, order: "any" }],
  ] as const) {
    const question = asked(variant, electionTick, searchConfig);
    const limits = { ...noSearchLimits, maxStates: 600_000 };
    const { graph, states, stateAt } = await exploreWithTestDefaults(createCluster(question), {
      keepsGraph: true,
      limits,
    });
    assert.ok(graph !== null);
    const restless = edgeLabelBits.campaign | edgeLabelBits.stepDown;
    const flags = flagStatesWithEdge(graph, 0, (bits) => (bits & restless) !== 0);
    flagBackwardReachable(graph, findSccsCached(graph, 0), 0, flags);
    const isSettled = tellingSettled(question);
    const settled = Array.from({ length: states }, (_, at) => at).filter((at) =>
      isSettled(stateAt(at)),
    );
    assert.deepEqual(
      settled.filter((at) => flags[at] === 1),
      [],
      variant,
    );
    assert.ok(settled.length > 100, `${variant}: ${settled.length} of ${states}`);
  }
});

/** What safety reads of members, but for names and numbers: how they compare with each other. */
function viewOf(members: readonly Member[]): string {
  const rankIn = (values: readonly number[]) => (value: number) =>
    values.filter((one) => one < value).length;
  const isOlder = (one: Member, other: Member): boolean =>
    !isLogAtLeastAsUpToDate(other.node.log, lastTerm(one.node.log), lastIndex(one.node.log));
  const terms = rankIn([...new Set(members.map(({ node }) => node.term))]);
  const positions = members.flatMap(({ node }) => [node.commit, lastIndex(node.log)]);
  const position = rankIn([...new Set(positions)]);
  return members
    .map((member) => {
      const { role, term, commit, log } = member.node;
      const older = members.filter((other) => isOlder(other, member)).length;
      const shown = role === "preCandidate" ? "follower" : role;
      return [shown, terms(term), position(commit), position(lastIndex(log)), older].join();
    })
    .sort()
    .join(" ");
}

/** Does a member have a higher term than every leader? */
function isLeaderless(members: readonly Member[]): boolean {
  const termOf = ({ node }: Member): number => node.term;
  const leaders = members.filter(({ node }) => node.role === "leader");
  return Math.max(0, ...leaders.map(termOf)) < Math.max(...members.map(termOf));
}

slowTest(
  "the safety abstraction preserves all observations until the latest term has a leader",
  async () => {
    for (const [variant, bounds] of [
      ["etcd-3.4", { maxCampaigns: 1 }],
      ["etcd-3.4+prevote", { delay: "sync" }],
      ["etcd-3.4", { delay: "sync", loss: 1 }],
      ["etcd-3.1.4", { delay: "sync" }],
    ] as const) {
      const views = async (searchConfig: SearchConfigOverrides): Promise<ReadonlySet<string>> => {
        const { states, stateAt } = await exploreWithTestDefaults(
          createCluster(asked(variant, "loss" in bounds ? 4 : 3, { ...bounds, ...searchConfig })),
        );
        const all = Array.from({ length: states }, (_, at) => stateAt(at).localStates);
        return new Set(all.filter(isLeaderless).map(viewOf));
      };
      const reduced = await views({ abstraction: "safety", symmetry: true });
      const missed = [...(await views({}))].filter((view) => !reduced.has(view));
      assert.deepEqual(missed, [], variant);
    }
  },
);

/** Planted behind the back of the reductions, which otherwise are off with a bug. */
async function violatedWith(
  bug: MutationName,
  variant: string,
  searchConfig: SearchConfigOverrides,
): Promise<readonly string[]> {
  const system = createCluster(asked(variant, 4, { delay: "sync", ...searchConfig }));
  (system.rules as { bug: MutationName | null }).bug = bug;
  const { violations } = await exploreWithTestDefaults(system, { properties: safetyProperties });
  return safetyProperties.flatMap(({ name }, at) => (violations[at] === null ? [] : [name]));
}

slowTest("the safety abstraction preserves each mutant's violations", async () => {
  for (const [loss, least] of [
    [0, 5],
    [1, 6],
  ] as const) {
    let violated = 0;
    for (const bug of mutationNames) {
      const whole = await violatedWith(bug, "etcd-3.4", { loss });
      const reduced = await violatedWith(bug, "etcd-3.4", {
        loss,
        abstraction: "safety",
        symmetry: true,
      });
      assert.deepEqual(reduced, whole, `${bug}, loss ${loss}`);
      violated += Math.min(1, whole.length);
    }
    assert.ok(violated >= least, `only ${violated} bugs violate anything with ${loss} losses`);
  }
});

test("ignoring a permanently crashed member changes no result", async () => {
  const dead = {
    name: "sn-2",
    condition: "down",
    term: 5,
    log: [{ term: 5, last: 10 }],
    commit: 10,
  } as const;
  const alive = { ...dead, condition: "up", lead: "sn-2" } as const;
  const cluster = [{ ...alive, name: "mn-0" }, { ...alive, name: "mn-1" }, dead];
  const header = {
    format: "quorate-scenario",
    version: 2,
    name: "dead",
    extends: "rejoin",
  } as const;
  const explored = (abstraction: "none" | "progress") => {
    const asked = {
      scenario: { ...header, electionTick: 3, cluster },
      searchConfig: { delay: "sync", abstraction },
    } as const;
    return exploreWithTestDefaults(createCluster(resolveSetup("etcd-3.4", asked)), {
      keepsGraph: true,
    });
  };
  const [whole, reduced] = [await explored("none"), await explored("progress")];
  assert.ok(reduced.states < whole.states);
  assert.equal(countBisimulationClasses(reduced), countBisimulationClasses(whole));
  const answers = [whole, reduced].map((one) => {
    const { worst, liveness } = analyzeProgressProperties(one, [
      ...defaultProgressPropertyNames,
      "EventuallyFollowed",
    ]);
    return [worst.map((one) => one.worst), liveness.map(({ verdict }) => verdict)];
  });
  assert.deepEqual(answers[1], answers[0]);
});

slowTest("a lasso on the strictest network replays on a more permissive one", async () => {
  const progress = ["StepDowns", "TimeToStableLeader", "EventuallyStableLeader"].flatMap(
    (name) => findProgressProperty(name) ?? [],
  );
  const searchConfig = { delay: 1, order: "any", loss: 1 } as const;
  const traces: Trace[] = [];
  const run = createSilentContext({ ...noSearchLimits, maxStates: 36_000 });
  const setup = resolveSetup("etcd-3.4", { searchConfig });
  const keep = (trace: Trace): string => String(traces.push(trace));
  const { results } = await evaluateProperties(setup, { properties: [], progress }, run, keep);
  assert.deepEqual(
    results.map(({ verdict }) => verdict),
    progress.map(() => "violated"),
  );
  const loose = createStateMachine(createCluster(setup));
  for (const trace of traces) {
    assert.ok(verifyTrace(trace, null).ok);
    const states = [loose.initial];
    for (const { action } of trace.steps) {
      const next = loose
        .successors(states.at(-1) ?? loose.initial)
        .find((one) => isJsonEqual(one.action, action));
      states.push(
        (next ?? assert.fail(`a looser network refuses ${JSON.stringify(action)}`)).after,
      );
    }
    const cycle = [states[trace.loop ?? 0], states.at(-1)].map(
      (state) => state && loose.canonicalKey(state),
    );
    assert.equal(cycle[0], cycle[1]);
  }
});
