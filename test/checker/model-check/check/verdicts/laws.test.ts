/**
 * The first five laws of test/README.md, which say that less evidence may only weaken an answer.
 * Each runs on the inputs that once broke it, and then on generated ones until enough of those were
 * risky. QUORATE_EFFORT multiplies that number.
 */

import { uniq } from "es-toolkit";
import * as fc from "fast-check";
import { expect, type TestContext } from "vitest";

import type { ModelConfig, ModelOptions } from "#checker/api.ts";
import { listGroups } from "#test/support/core.ts";
import { resolveModelOptions } from "#checker/model-check/options/setup.ts";
import { mayBoundNewEntries } from "#checker/model-check/check/methods.ts";
import type { Result } from "#checker/model-check/check/result.ts";
import { invariantSearch } from "#checker/core/exhaustive/invariants/invariant-search.ts";
import { progressSearch } from "#checker/core/exhaustive/progress/progress-search.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import type { Method, Problem } from "#checker/core/findings/method.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import { edgeLabelFlags, faultOrRepairLabels } from "#model/cluster/edge-labels.ts";
import { startPath } from "#model/cluster/path.ts";
import { searchPart, worstOf } from "#test/checker/model-check/check/support.ts";
import { writeFile } from "#test/checker/model-check/modules/modules.support.ts";
import { check } from "#test/support/api.ts";
import { findCase } from "#test/support/corpus.ts";
import { listMethods, planFor, toProblem } from "#test/support/plan.ts";
import { tryProof } from "#test/support/proofs.ts";
import { buildTask } from "#test/support/results.ts";
import { createSeededFastCheckOptions } from "#test/support/seeded.ts";
import { ifExtended, selectBySuite, slowTest } from "#test/support/suite.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import {
  anyReachedState,
  anyRelease,
  anySmallModel,
  anyTroubledModel,
  readCase,
  type SmallModel,
} from "./laws.support.ts";

const effort = Number(process.env["QUORATE_EFFORT"] ?? 1);
const usualStates = 1000;

const [stable, committed] = ["EventuallyStableLeader", "EventuallyCommitted"];
const progress = [
  stable,
  committed,
  "EventuallyFollowed",
  "EventuallyCaughtUp",
  "ElectionRounds",
  "StepDowns",
  "TimeToStableLeader",
];

const anyProperty = fc.oneof(fc.constant(committed), fc.constantFrom(...progress));

/** The share of a law's risky inputs that this suite tries. */
const share = selectBySuite({ fast: 0, slow: 0.4, extended: 1 });

/**
 * States a law. fast-check fails if too few of the generated inputs are risky.
 *
 * @param assertLaw - Returns whether the input was risky: one on which the law could have been broken.
 */
function stateLaw<Input>(
  title: string,
  inputs: { known: Record<string, NoInfer<Input>>; generated: fc.Arbitrary<Input>; risky: number },
  assertLaw: (input: Input, maxStates: number) => Promise<boolean>,
): void {
  for (const [name, input] of Object.entries(inputs.known))
    slowTest(`${title}: ${name}`, async () =>
      expect(await assertLaw(input, 60 * usualStates)).toBe(true),
    );
  slowTest(`${title}: generated inputs`, async (context: TestContext) => {
    const property = fc.property(inputs.generated, async (input) => {
      const isRisky = await assertLaw(input, usualStates).catch((error: unknown) => {
        if (error instanceof UsageError) return false;
        throw error;
      });
      fc.pre(isRisky);
    });
    await fc.assert(property, {
      ...createSeededFastCheckOptions(context, Math.ceil(inputs.risky * share * effort)),
      endOnFailure: true,
      noDefaultPlugins: true,
      plugins: [fc.unbiased(), fc.defaultReporter({ includeErrorInReport: true })],
    });
  });
}

const ask = async (model: ModelConfig, properties: readonly string[], maxStates: number) =>
  (await check(model, { properties, maxStates })).results;

const pairByProperty = (before: readonly Result[], after: readonly Result[]) =>
  before.flatMap((a) => after.filter((b) => b.property === a.property).map((b) => [a, b] as const));

const passes = ({ verdict }: Result): boolean =>
  verdict === "holds" || verdict === "vacuous" || verdict === "none found";

/** Such a cluster violates everything, on any network. */
function lacksMajority({ cluster = [] }: SmallModel["scenario"]): boolean {
  const absent = cluster.filter(
    ({ condition }) => condition === "down" || condition === "isolated",
  );
  return 2 * absent.length >= cluster.length;
}

/** Pairs of options, of which the second allows every execution that the first does. */
const widenings: [ModelOptions, ModelOptions][] = [
  [{ delay: "sync" }, { delay: 0 }],
  [{ delay: 0 }, { delay: 1 }],
  [{}, { skew: 2 }],
  [{ broken: ["a--b"] }, { flapping: ["a--b"] }],
  [{ broken: ["b->a"] }, { flapping: ["b->a"] }],
  ...["crashes", "restarts", "heals", "proposals", "transfers", "compactions", "loss", "dup"].map(
    (budget): [ModelOptions, ModelOptions] => [{ [budget]: 0 }, { [budget]: 1 }],
  ),
];

stateLaw(
  "law 1: within a scenario, more executions never turn a violation into a pass",
  {
    known: {
      "a leader that a delay can depose": [
        { variant: "etcd-3.6", scenario: readCase("removed-leader") },
        [{ delay: 0 }, { delay: 1 }],
        committed,
      ],
      "a link that flaps": [
        { variant: findCase("waits-for-all.mjs"), scenario: readCase("healthy") },
        [{ broken: ["a--c"] }, { flapping: ["a--c"] }],
        committed,
      ],
    },
    generated: fc.tuple(anyTroubledModel, fc.constantFrom(...widenings), anyProperty),
    risky: 8,
  },
  async ([model, [fewer, more], property], maxStates) => {
    if (lacksMajority(model.scenario)) return false;
    const [before] = await ask({ ...model, ...fewer }, [property], maxStates);

    if (before!.verdict !== "violated") return false;
    const [after] = await ask({ ...model, ...more }, [property], 3 * maxStates);
    expect(passes(after!), `${property} now passes`).toBe(false);
    return after!.verdict === "violated";
  },
);

const limits = [
  { maxStates: 10 },
  { maxStates: 100 },
  { capacity: 1 },
  { maxCampaigns: 0 },
  { maxCampaigns: 1 },
];

stateLaw(
  "law 2: a limit never turns a violation into a pass",
  { known: {}, generated: fc.tuple(anyTroubledModel, anyProperty), risky: 5 },
  async ([model, property], usual) => {
    const whole = await ask(model, [property], usual);
    if (!whole.some(({ verdict, cause }) => verdict === "violated" || cause === "suspicion"))
      return false;
    let isUndecided = false;
    for (const limit of limits) {
      const { maxStates, ...bounds } = { maxStates: usual, ...limit };
      const limited = await ask({ ...model, ...bounds }, [property], maxStates);
      expect(limited.every(passes), `${property} passes with ${JSON.stringify(limit)}`).toBe(false);
      isUndecided ||= limited[0]!.verdict === "unknown";
    }
    return isUndecided;
  },
);

stateLaw(
  "law 2: a quick check does not pass a trap that is too large to search",
  {
    known: Object.fromEntries(
      ifExtended(["seven members", { members: 7, electionTick: 10, seed: 1 }]),
    ),
    generated: fc.record({
      members: fc.integer({ min: 3, max: 7 }),
      electionTick: fc.integer({ min: 3, max: 10 }),
      seed: fc.nat(),
    }),
    risky: 1,
  },
  async (options) => {
    const file = findCase("drops-follower-reads.mjs");
    const plan = planFor(file, { ...options, quick: true });
    expect((await searchPart(plan, "after-faults", 0.2)).verdict).not.toBe("pass");
    return true;
  },
);

stateLaw(
  "law 2: an excluded start does not hide what an election leads to",
  {
    known: {
      "no member begins as the leader": [1, 2, 3, 4, 5, 6, 7],
      "only a fourth member does": [1, 2, 3],
      "the usual leader does not": [3],
    },
    generated: fc.subarray([1, 2, 3], { minLength: 1 }),
    risky: 2,
  },
  async (ids) => {
    // Members answer vote requests although they have a leader, which one that returns can thus depose.
    const file = writeFile(`export const variant = { extends: "etcd-3.6",
      allowsStart: (nodes) => !nodes.some(({ id, role }) => role === "leader" && [${ids.join()}].includes(id)),
      step: (node, input, rules, base) =>
        base(node, input, input.kind === "deliver" ? { ...rules, checkQuorum: false } : rules) };`);
    const { verdict } = await searchPart(planFor(file, { electionTick: 3 }), "follower-returns");
    expect(verdict).toBe(ids.length === 7 ? "unknown" : "fail");
    return true;
  },
);

/** The first member is cut off for good, and may campaign once or never. */
const anyCutOffModel = fc
  .tuple(anySmallModel, fc.constantFrom("etcd-3.1.4", "etcd-3.4", "raft-basic"), fc.nat(1))
  .map(([{ scenario }, variant, soloCampaigns]): SmallModel => {
    const cluster = scenario.cluster!.with(0, { ...scenario.cluster![0]!, condition: "isolated" });
    return { variant, scenario: { ...scenario, cluster, budgets: { soloCampaigns } } };
  });

stateLaw(
  "law 2: no limit stops time",
  {
    known: { "slow survivors": { variant: "etcd-3.4", scenario: readCase("frozen-safety") } },
    generated: anyCutOffModel,
    risky: 40,
  },
  async ({ variant, ...options }) => {
    const path = startPath(createUnreducedCluster(resolveModelOptions(variant, options)));
    const optional = faultOrRepairLabels | edgeLabelFlags.request;
    while (path.steps.length < 200)
      expect(
        path.take(({ edgeLabels }) => (edgeLabels & optional) === 0),
        "no step is enabled",
      ).toBe(true);
    return path.state.shared.remainingBudget.soloCampaigns === 0;
  },
);

const anyNetwork = fc.constantFrom<ModelOptions[]>({}, { delay: 0 }, { delay: 0, dup: 1 });

stateLaw(
  "law 3: a result does not depend on the other properties that are asked for",
  {
    known: {
      "a collision before the last fault": [
        { variant: "etcd-3.6", scenario: readCase("leader-down"), electionTick: 5 },
        { delay: 1, dup: 1 },
        "TimeToStableLeader",
      ],
    },
    generated: fc.tuple(anySmallModel, anyNetwork, fc.constantFrom(...progress)),
    risky: 8,
  },
  async ([model, network, property], maxStates) => {
    const alone = await ask({ ...model, ...network }, [property], 2 * maxStates);
    if (alone.some(({ verdict, cause }) => verdict === "unknown" || cause === "ended"))
      return false;
    const others = ["liveness", "EventuallyFollowed", property];
    const together = await ask({ ...model, ...network }, others, 5 * maxStates);
    const pairs = pairByProperty(alone, together).filter(
      ([, b]) => b.verdict !== "unknown" && b.cause !== "ended",
    );
    for (const [a, b] of pairs) {
      expect(b.verdict, a.property).toBe(a.verdict);
      if (worstOf(a) !== undefined && worstOf(b) !== undefined)
        expect(worstOf(b), a.property).toBe(worstOf(a));
    }
    return pairs.some(([a]) => passes(a));
  },
);

stateLaw(
  "law 4: a state that correct rules reach is still safe as a scenario",
  {
    known: { "two leaders": { variant: "etcd-3.6", scenario: readCase("old-leader") } },
    generated: fc.record({ variant: anyRelease, scenario: anyReachedState }),
    risky: 10,
  },
  async ({ variant, scenario }, maxStates) => {
    const { initial } = createUnreducedCluster(resolveModelOptions(variant, { scenario }));
    const nodes = initial[0].localStates.map(({ node }) => node);
    const unheard = nodes.flatMap(({ term, progress }) =>
      progress.filter(({ id }) => nodes[id - 1]!.term < term && nodes[id - 1]!.log.runs.length > 0),
    );
    if (unheard.length === 0) return false;
    for (const { property, verdict } of await ask({ variant, scenario }, ["safety"], maxStates))
      expect(verdict, property).not.toBe("violated");
    // The harm of an invented acknowledgment often lies deeper than so small a search.
    for (const { match, recentActive } of unheard)
      expect([match, recentActive]).toStrictEqual([0, false]);
    return true;
  },
);

/** Runs methods by themselves, since a check runs no search after a proof, and no proof after a search. */
async function runMethods(methods: readonly Method[], task: Problem, maxStates: number) {
  const findings = [];
  for (const method of methods)
    for (const properties of listGroups(method, task)) {
      const outcome = await tryProof(
        method.run({ ...task, properties }, new Limits({ maxStates })),
      );
      findings.push(...(outcome?.findings ?? []));
    }
  return findings;
}

const proofs = listMethods("scenario").filter(({ kind }) => kind === "proof");

stateLaw<SmallModel>(
  "law 5: a proof never contradicts a search",
  {
    known: { "two leaders": { variant: "etcd-3.6", scenario: readCase("old-leader") } },
    generated: fc.oneof(
      anySmallModel,
      fc.record({ variant: anyRelease, scenario: anyReachedState }),
    ),
    risky: 10,
  },
  async ({ variant, ...options }, maxStates) => {
    const setup = resolveModelOptions(variant, options);
    const task = toProblem(buildTask({ setup, properties: ["safety", ...progress] }));
    // A check uses the costly proof from a scenario's state only with a delay.
    const used = proofs.filter(({ name }) => name !== "term-by-term" || mayBoundNewEntries(setup));
    const properties = (await runMethods(used, task, maxStates)).map(({ property }) => property);
    const searches = [invariantSearch, progressSearch] as Method[];
    const found = await runMethods(searches, { ...task, properties: uniq(properties) }, maxStates);
    for (const finding of found)
      expect(finding.verdict, finding.property.name).not.toBe("violated");
    return found.some(
      (finding) => finding.property.kind === "progress" && finding.verdict === "holds",
    );
  },
);
