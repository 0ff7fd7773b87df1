/** Tests the searches of clusters in which terms, or something else, grow without end. */

import { attempt, chunk } from "es-toolkit";
import { expect, test } from "vitest";

import { ignore, stepDown, type VariantModule } from "#checker/api.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { hasReason, type Holds } from "#checker/core/findings/finding.ts";
import type { UserProperty } from "#checker/core/properties/user-code/user-property.ts";
import type { MemberView } from "#checker/core/properties/user-code/views.ts";
import { toVariant, type ModelConfig } from "#checker/library/arguments.ts";
import { replay } from "#checker/library/traces.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { clusterStateKey } from "#model/cluster/cluster.ts";
import { overrideSearchConfig } from "#model/cluster/config.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import { canonicalizeState } from "#model/system/successors.ts";
import { exploreWithTestDefaults } from "#test/checker/core/explore/search-helpers.ts";
import { createScenario } from "#test/support/builders.ts";
import { checkCore } from "#test/support/core.ts";
import { findCase } from "#test/support/corpus.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";

// One member campaigns forever

const ignored = { variant: findCase("ignores-old-leader"), electionTick: 3 };

slowTest("a member that campaigns forever under a stable leader makes a cycle", async () => {
  const { verdicts, traces } = await checkCore(ignored, [
    "ElectionRounds",
    "EventuallyStableLeader",
  ]);
  expect(verdicts).toEqual(["violated", "holds"]);

  const trace = traces["ElectionRounds"]!;
  expect(replay(trace).ok).toBe(true);
  const cycle = trace.steps.slice(trace.claim.cycle!.firstStep - 1);
  expect(new Set(cycle.map(({ leader }) => leader)).size).toBe(1);
});

slowTest(
  "its finite graph has every state of the exact search, far beyond the first large gap",
  async () => {
    const setup = buildModel(toVariant(ignored.variant), ignored);
    const reduced = createReducedCluster(setup);
    const graph = await exploreWithTestDefaults(reduced, { properties: [] });
    expect(graph).toMatchObject({ frontier: 0, stopReason: null });
    expect(graph.boundHits["largeGap"] ?? 0).toBe(0);
    const known = new Set(
      Array.from({ length: graph.states }, (_, i) => clusterStateKey(graph.stateAt(i))),
    );

    const searchConfig = overrideSearchConfig(setup.searchConfig, { termNormalization: false });
    const limits = { maxStates: 4 * graph.states };
    const exact = await exploreWithTestDefaults(createReducedCluster({ ...setup, searchConfig }), {
      properties: [],
      limits,
    });
    const states = Array.from({ length: exact.states }, (_, i) => exact.stateAt(i));
    const terms = states.at(-1)!.localStates.map(({ node }) => node.term);
    expect(Math.max(...terms) - Math.min(...terms)).toBeGreaterThan(12);
    const missing = states.filter(
      (state) => !known.has(clusterStateKey(canonicalizeState(reduced, state))),
    );
    expect(missing).toHaveLength(0);
  },
);

// A user's invariant in a livelock

const livelocking = { variant: "etcd-3.4", electionTick: 3 };

const forbid = (
  isBad: (member: MemberView, all: readonly MemberView[]) => boolean,
): UserProperty => ({
  name: "Mine",
  description: "",
  checkState: ({ members }) => (members.some((each) => isBad(each, members)) ? "bad" : null),
});

const followsPhantom = forbid((member, all) =>
  all.some(
    ({ name, term, role, logTerm }) =>
      name === member.lead && term === member.term && role !== "leader" && logTerm < term,
  ),
);

async function decide(model: ModelConfig, property: UserProperty, maxStates = 40_000) {
  const { findings } = await checkCore(model, [property], { limits: new Limits({ maxStates }) });
  return findings[0]!;
}

slowTest("an invariant that only compares terms is decided", async () => {
  const finding = await decide(livelocking, followsPhantom);
  expect(finding.verdict).toBe("holds");
  expect(finding).not.toHaveProperty("searchedCampaigns");
  expect((await decide({ ...livelocking, variant: "etcd-3.1.4" }, followsPhantom)).verdict).toBe(
    "violated",
  );
});

extendedTest("so is one in the large livelock of etcd 3.1.4", async () => {
  const votesForOther = forbid(({ role, vote, name }) => role === "leader" && vote !== name);
  const finding = await decide({ variant: "etcd-3.1.4" }, votesForOther, Infinity);
  expect(finding.verdict).toBe("holds");
  expect(finding).not.toHaveProperty("searchedCampaigns");
});

/** Each leader resigns at its first tick, so the logs grow with the terms. */
const resigning: ModelConfig = {
  scenario: createScenario("Lf"),
  variant: {
    extends: "etcd-3.6",
    step: (node, input, rules, base) =>
      input.kind === "tick" && node.role === "leader"
        ? stepDown(ignore(node), input, rules)
        : base(node, input, rules),
  },
};

extendedTest("an invariant is decided while the logs grow too", async () => {
  const finding = await decide(
    resigning,
    forbid(({ term, logTerm }) => logTerm > term),
    5000,
  );
  expect(finding.verdict).toBe("holds");
  expect(finding).not.toHaveProperty("searchedCampaigns");
});

const hasFallingTerms = forbid(({ log }) =>
  log.runs.some(({ term }, i) => i > 0 && term < log.runs[i - 1]!.term),
);

extendedTest("one that reads all entries of a growing log holds up to a stated bound", async () => {
  const finding = await decide(resigning, hasFallingTerms, 5000);
  const { searchedCampaigns } = finding as Holds;
  expect(searchedCampaigns).toBeGreaterThanOrEqual(4);
  expect(finding.notes!.join()).toContain(`--set maxCampaigns=${2 * searchedCampaigns!}`);

  const exact = await decide({ ...resigning, maxCampaigns: searchedCampaigns! }, hasFallingTerms);
  expect(exact.verdict).toBe("holds");
});

extendedTest("it does not if the search is interrupted, which may hide a violation", async () => {
  async function decideWithin(maxPolls: number) {
    let polls = 0;
    const isInterrupted = () => ++polls > maxPolls;
    const limits = new Limits({ maxStates: 5000, nowMs: () => 0, isInterrupted });
    const { verdicts } = await checkCore(resigning, [hasFallingTerms], { limits });
    return { verdicts, polls };
  }
  const whole = await decideWithin(Infinity);
  expect(whole.verdicts).toEqual(["holds"]);
  expect((await decideWithin(whole.polls - 5)).verdicts).toEqual(["undecided"]);
});

extendedTest.for<[string, UserProperty]>([
  ["a limit on terms", forbid(({ term }) => term > 10 ** 9)],
  ["a shift of terms", forbid(({ term }) => term >> 30 !== 0)],
  ["a shift of indexes", forbid(({ index }) => index >> 30 !== 0)],
  ["a term as a signed 32-bit integer", forbid(({ term }) => (term | 0) < 0)],
  [
    "a comparison of terms as unsigned 32-bit integers",
    forbid(({ term }, all) =>
      all.some((other) => term < other.term && term >>> 0 > other.term >>> 0),
    ),
  ],
  ["a limit on indexes", forbid(({ index }) => index > 10 ** 9)],
  ["a limit on the terms of runs", forbid(({ log }) => log.runs.some(({ term }) => term > 5000))],
  [
    "a limit on the terms of messages",
    forbid(({ inbox }) => inbox.some(({ term }) => term > 5000)),
  ],
  [
    "such a limit in a try block",
    forbid((member) => attempt(() => member.inbox.some(({ term }) => term > 5000))[1] === true),
  ],
  [
    "a step that changes only a timer",
    {
      name: "Mine",
      description: "",
      checkTransition(before, after) {
        const fields = ["term", "role", "lead", "vote", "index", "commit"] as const;
        const isIdle = before.role === "follower" && fields.every((f) => before[f] === after[f]);
        const ticks = isIdle && after.electionElapsed > before.electionElapsed;
        return ticks && after.term > 5000 ? "bad" : null;
      },
    },
  ],
  [
    "one term",
    {
      name: "Mine",
      description: "",
      checkState: ({ members }) => (members.some(({ term }) => term === 5000) ? "bad" : null),
    },
  ],
  [
    "a step in a high term",
    {
      name: "Mine",
      description: "",
      checkTransition: (before, after) =>
        after.term > before.term && before.term > 5000 ? "bad" : null,
    },
  ],
])("%s, which the livelock violates in the end, does not hold", async ([, property]) => {
  expect(hasReason(await decide(resigning, property, 5000), "moreCampaigns")).toBe(true);
});

extendedTest("nor does a limit on the distance to a term that is only left in a log", async () => {
  const finding = await decide(
    livelocking,
    forbid(({ term, logTerm }) => term - logTerm > 10 ** 9),
  );
  expect(hasReason(finding, "moreCampaigns")).toBe(true);
});

extendedTest(
  "invariants that compare terms or indexes get the verdicts of a long exact search",
  async () => {
    const fields = ["term", "logTerm", "index", "commit"] as const;
    const pairs = [fields.slice(0, 2), fields.slice(2)].flatMap((kind) =>
      kind.flatMap((a) => kind.map((b) => [a, b] as const)),
    );
    const properties = pairs.flatMap(([a, b]) =>
      ["leader", "candidate", "follower"].flatMap((role) =>
        [-1, 0, 1].map((sign) => ({
          ...forbid((one, all) =>
            all.some(
              (other) =>
                other !== one && one.role === role && Math.sign(one[a] - other[b]) === sign,
            ),
          ),
          name: `${role}_${a}_${b}_${sign + 1}`,
        })),
      ),
    );
    const verdicts: string[] = [];
    // A search takes only so many properties.
    for (const some of chunk(properties, 24)) {
      const exact = await checkCore({ ...livelocking, maxCampaigns: 10 }, some);
      expect((await checkCore(livelocking, some)).verdicts).toEqual(exact.verdicts);
      verdicts.push(...exact.verdicts);
    }
    expect(verdicts.filter((verdict) => verdict === "holds").length).toBeGreaterThan(5);
    expect(verdicts.filter((verdict) => verdict === "violated").length).toBeGreaterThan(5);
  },
);

// Something else grows

const countTicks = (limit: number): VariantModule => ({
  extends: "etcd-3.6",
  own: { beats: 0 },
  init: () => ({}),
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (input.kind !== "tick" || node.role !== "leader") return result;
    const beats = Math.min(limit, (node.own["beats"] as number) + 1);
    return { ...result, node: { ...result.node, own: { beats } } };
  },
});

test.for([
  [Infinity, "own.beats"],
  [3, undefined],
] as const)(
  "a search that is stopped says what kept growing, with a limit of %d",
  async ([limit, growth]) => {
    const model = { variant: countTicks(limit), scenario: createScenario("Lf"), electionTick: 3 };
    const maxStates = limit === Infinity ? 1000 : 40;
    const { runs } = await checkCore(model, ["NoPanic"], { limits: new Limits({ maxStates }) });
    expect(runs[0]!.searches[0]!.stopReason).toBe("states");
    expect(runs[0]!.searches[0]!.growth).toBe(growth);
  },
);
