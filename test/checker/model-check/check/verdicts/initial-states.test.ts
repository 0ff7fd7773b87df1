/** Tests reductions and proofs on random initial states, whether or not Raft can reach them. */

import * as fc from "fast-check";
import { expect, test, type TestContext } from "vitest";

import { explainIncompleteSearch } from "#checker/core/exhaustive/incompleteness.ts";
import { invariantSearch } from "#checker/core/exhaustive/invariants/invariant-search.ts";
import { exploreStateSpace } from "#checker/core/explore/explore.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import type { Method } from "#checker/core/findings/method.ts";
import {
  eventuallyCommitted,
  progressProperties,
} from "#checker/core/properties/progress-properties.ts";
import { safetyProperties } from "#checker/core/properties/properties.ts";
import { untimedProof } from "#checker/model-check/methods/proofs/untimed/untimed-proof.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import { mayStartInconsistent } from "#model/cluster/scenarios/inconsistent-start.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { worstOf } from "#test/checker/model-check/check/support.ts";
import { simulateRecovery } from "#test/checker/model-check/methods/simulation/simulate.support.ts";
import { checkSetup } from "#test/support/plan.ts";
import { tryProof } from "#test/support/proofs.ts";
import { arbitraryCluster, type InitialMember } from "#test/support/random-cluster.ts";
import {
  tryResolveModel,
  withSearchOverrides,
  type RandomModelConfig,
} from "#test/support/random-config.ts";
import { createSeededFastCheckOptions } from "#test/support/seeded.ts";
import { extendedTest, selectBySuite, slowTest } from "#test/support/suite.ts";
import { createReducedVsUnreducedOracle, oraclePropertyGroups } from "./oracles.ts";

const scale = selectBySuite({ fast: 1, slow: 8 });
const maxStates = 4000;
const [two, three, five] = [[..."ab"], [..."abc"], [..."abcde"]];

/** Without PreVote, terms grow forever, so no unreduced search could show that an invariant holds. */
const withPreVote = ["etcd-3.4+prevote", "etcd-3.5", "etcd-3.6"];

const arbitraryConfig = (
  cluster: fc.Arbitrary<InitialMember[]>,
  variants = withPreVote,
  fields: Partial<RandomModelConfig["scenario"]>[] = [{}],
): fc.Arbitrary<RandomModelConfig> =>
  fc
    .tuple(cluster, fc.constantFrom(...variants), fc.constantFrom(...fields))
    .map(([cluster, variant, own]): RandomModelConfig => ({
      variant,
      scenario: {
        format: "quorate-scenario",
        version: 2,
        name: "random",
        extends: "rejoin",
        electionTick: 3,
        cluster,
        ...own,
      },
    }))
    .filter((config) => tryResolveModel(config) !== null);

const assertForAll = <Input>(
  context: TestContext,
  inputs: fc.Arbitrary<Input>,
  runs: number,
  assertion: (input: Input) => Promise<void>,
): Promise<void> =>
  fc.assert(fc.property(inputs, assertion), {
    ...createSeededFastCheckOptions(context, runs * scale),
    endOnFailure: true,
    noDefaultPlugins: true,
    plugins: [fc.unbiased(), fc.defaultReporter({ includeErrorInReport: true })],
  });

const termAt = ({ log }: InitialMember, index: number) =>
  log.find(({ last }) => last >= index)?.term;

/** Generates running clusters in which a majority has forgotten a term, and `survivor` has not. */
const arbitraryRestore = (
  isWanted: (restored: InitialMember, survivor: InitialMember) => boolean,
) =>
  arbitraryCluster(three, ["restored"])
    .filter((cluster) =>
      cluster.some((survivor) => {
        const restored = cluster.filter(({ term }) => term < survivor.log.at(-1)!.term);
        return restored.length === 2 && restored.some((member) => isWanted(member, survivor));
      }),
    )
    .map((cluster) => cluster.map(({ condition, ...member }) => member));

/** Tests whether `a` lacks an entry that `b` has committed, and yet leads or has the better log. */
const mayOverrule = (a: InitialMember, b: InitialMember): boolean =>
  termAt(a, b.commit!) !== termAt(b, b.commit!) &&
  (a.role === "leader" || a.log.at(-1)!.term > b.log.at(-1)!.term);

const someFaults = [{}, {}, { budgets: { proposals: 1 } }, { budgets: { crashes: 1 } }];

const families = {
  "two members": {
    runs: 4,
    configs: arbitraryConfig(arbitraryCluster(two), withPreVote, someFaults),
  },
  "two survivors of three, of which the better one lacks a committed entry": {
    runs: 16,
    configs: arbitraryConfig(
      arbitraryCluster(three, ["forcedCommit", "lostTail"])
        .map((cluster) => cluster.slice(0, 2))
        .filter((cluster) => cluster.some((a) => cluster.some((b) => mayOverrule(a, b)))),
    ),
  },
  "three members": { runs: 2, configs: arbitraryConfig(arbitraryCluster(three)) },
  "a restored majority whose log conflicts with a longer one": {
    runs: 2,
    configs: arbitraryConfig(
      arbitraryRestore(({ log }, survivor) => {
        const { term, last } = log.at(-1)!;
        return last < survivor.log.at(-1)!.last && termAt(survivor, last) !== term;
      }),
    ),
  },
  "a restored majority that lacks committed entries": {
    runs: 2,
    configs: arbitraryConfig(
      arbitraryRestore(({ log }, { commit = 0 }) => log.at(-1)!.last < commit),
    ),
  },
};

/**
 * Asserts that the reduced search and the proof agree with the unreduced search, and returns the
 * verdict of each invariant that was compared. Only two members can afford eager timeouts.
 */
async function compareInvariants(setup: ModelSetup): Promise<("holds" | "violated")[]> {
  const properties = safetyProperties;
  const question = { scope: { kind: "scenario" }, setup, properties } as const;
  const findings = [];
  for (const method of [invariantSearch, untimedProof] as Method[]) {
    const outcome = await tryProof(method.run(question, new Limits({ maxStates })));
    findings.push(...(outcome?.findings ?? []));
  }
  const timeouts = setup.scenario.members === 2 ? "eager" : "lazy";
  const unreduced = await exploreStateSpace(
    createUnreducedCluster(withSearchOverrides(setup, { timeouts })),
    {
      properties: safetyProperties,
      keepsGraph: false,
      exploresAll: false,
      limits: new Limits({ maxStates: 4 * maxStates }),
    },
  );
  const decided = findings.filter((finding) => ["holds", "violated"].includes(finding.verdict));
  return safetyProperties.flatMap(({ name }, i) => {
    const expected = unreduced.violations[i] === null ? "holds" : "violated";
    if (expected === "violated")
      expect(
        mayStartInconsistent(setup.scenario),
        `${name} is violated from a consistent start`,
      ).toBe(true);
    else if (explainIncompleteSearch(unreduced).length > 0) return [];
    const verdicts = decided
      .filter(({ property }) => property.name === name)
      .map(({ verdict }) => verdict);
    for (const verdict of verdicts) expect(verdict, name).toBe(expected);
    return verdicts.length > 0 ? [expected] : [];
  });
}

extendedTest("disabling all reductions does not change any safety verdict", async (context) => {
  const compared = { holds: 0, violated: 0 };
  for (const { runs, configs } of Object.values(families)) {
    await assertForAll(context, configs, runs, async (config) => {
      for (const verdict of await compareInvariants(tryResolveModel(config)!))
        compared[verdict] += 1;
    });
  }
  const summary = `${compared.holds} invariants hold and ${compared.violated} are violated`;
  await context.annotate(summary);
  expect(compared.holds >= 100 * scale && compared.violated >= 10 * scale, summary).toBe(true);
});

extendedTest(
  "disabling all reductions does not change the progress of a random cluster",
  async (context) => {
    const { progress } = oraclePropertyGroups;
    const properties = [...progress.properties, "EventuallyCommitted"];
    const compare = createReducedVsUnreducedOracle({ ...progress, properties }, 1000);
    let compared = 0;
    await assertForAll(context, arbitraryConfig(arbitraryCluster(two)), 3, async (config) => {
      compared += await compare(config);
    });
    await context.annotate(`${compared} results compared`);
    expect(compared).toBeGreaterThanOrEqual(9 * scale);
  },
);

extendedTest(
  "the proof without tick counters ends even if a leader and a follower exchange appends forever",
  (context) => {
    // The survivor rejects every append, and a leader may answer each rejection with another.
    const clusters = arbitraryRestore(({ log }, { commit }) => log.at(-1)!.last + 1 === commit);
    return assertForAll(context, arbitraryConfig(clusters), 8, async (config) => {
      const setup = tryResolveModel(config)!;
      const task = {
        setup,
        scope: { kind: "scenario" },
        properties: [eventuallyCommitted],
      } as const;
      const proof = await tryProof(untimedProof.run(task, new Limits({ maxStates: 1000 })));
      if (proof?.findings[0]?.verdict !== "holds") return;
      const exact = withSearchOverrides(setup, { abstraction: "none" });
      const { results } = await checkSetup(
        exact,
        ["EventuallyCommitted"],
        new Limits({ maxStates }),
      );
      expect(results.every(({ verdict }) => verdict !== "violated")).toBe(true);
    });
  },
);

test("a state that Raft has reached is not taken for an inconsistent one", (context) =>
  assertForAll(
    context,
    arbitraryConfig(
      fc.oneof(
        ...[two, three, five].map((names) => arbitraryCluster(names, ["none", "campaigned"])),
      ),
    ),
    50,
    async (config) => {
      expect(mayStartInconsistent(tryResolveModel(config)!.scenario)).toBe(false);
    },
  ));

/** Pairs each configuration with one that lists the same members in another order. */
const withPermutation = (configs: fc.Arbitrary<RandomModelConfig>) =>
  configs.chain((config) => {
    const members = config.scenario.cluster!;
    return fc
      .shuffledSubarray([...members], { minLength: members.length })
      .filter((cluster) => cluster.some((member, i) => member !== members[i]))
      .map((cluster) => [config, { ...config, scenario: { ...config.scenario, cluster } }]);
  });

extendedTest(
  "no verdict and no worst case depends on the order of the members",
  async (context) => {
    const names = ["safety", ...progressProperties.map(({ name }) => name)];
    const clusters = fc.oneof(arbitraryCluster(two), arbitraryCluster(three));
    let compared = 0;
    await assertForAll(
      context,
      withPermutation(arbitraryConfig(clusters, [...withPreVote, "etcd-3.4"])),
      2,
      async (pair) => {
        const decided = new Map<string, unknown>();
        for (const config of pair) {
          const { results } = await checkSetup(
            tryResolveModel(config)!,
            names,
            new Limits({ maxStates }),
          );
          for (const each of results) {
            const { property, verdict } = each;
            if (verdict === "unknown" || verdict === "not checked") continue;
            const result = { verdict, worst: verdict === "holds" && worstOf(each) };
            if (decided.has(property)) {
              expect(result, property).toStrictEqual(decided.get(property));
              compared += 1;
            }
            decided.set(property, result);
          }
        }
      },
    );
    await context.annotate(`${compared} results compared`);
    expect(compared).toBeGreaterThanOrEqual(10 * scale);
  },
);

slowTest(
  "no default and no goal depends on the order of the members, even with two leaders",
  (context) => {
    const bases = [{ extends: "partition" }, { extends: "leader-crash" }];
    const clusters = arbitraryCluster(three, ["forcedLeader"]).filter(
      (cluster) => cluster.filter(({ role }) => role === "leader").length === 2,
    );
    return assertForAll(
      context,
      withPermutation(arbitraryConfig(clusters, withPreVote, bases)),
      60,
      async (pair) => {
        const [listed, permuted] = pair.map((config) => {
          const setup = tryResolveModel(config)!;
          const {
            members,
            initial: [{ localStates }],
          } = createUnreducedCluster(setup);
          const nameOf = (id: number) => members[id - 1]?.name;
          return {
            targets: new Set(setup.scenario.targets.map(nameOf)),
            leads: new Map(localStates.map(({ node }) => [nameOf(node.id), nameOf(node.lead)])),
            goals: progressProperties.map(
              (property) => "goal" in property && property.goal(localStates),
            ),
          };
        });
        expect(permuted).toStrictEqual(listed);
      },
    );
  },
);

test("no estimate depends on the order of the members, even if a leader is cut off", (context) => {
  const clusters = arbitraryCluster(five, ["campaigned"])
    .filter((cluster) => cluster.filter(({ role }) => role === "leader").length === 1)
    .map((cluster) =>
      cluster.map((member): InitialMember => ({
        ...member,
        condition: member.role === "leader" ? "isolated" : "up",
      })),
    );
  const configs = arbitraryConfig(clusters, ["etcd-3.4+no-check-quorum", "raft-basic"]);
  return assertForAll(context, withPermutation(configs), 3, async (pair) => {
    const [listed, permuted] = await Promise.all(
      pair.map((config) =>
        simulateRecovery(tryResolveModel(config)!, { runs: 10, latency: [5, 15] }),
      ),
    );
    expect(listed!.meanMs!.value).toBeGreaterThan(0);
    expect(permuted).toStrictEqual(listed);
  });
});
