/**
 * The sixth law of test/README.md: naming another variant, value or size never removes a search in silence.
 * A plan says which searches run, so most of these tests need no search.
 */

import { difference, omit, uniq } from "es-toolkit";
import * as fc from "fast-check";
import { expect, test } from "vitest";

import type { VariantModule } from "#checker/api.ts";
import { mustDecide } from "#checker/verdict/roles.ts";
import type { CheckRequestOptions } from "#checker/model-check/check/check-options.ts";
import { decideOverallVerdict } from "#checker/model-check/check/primary-failure.ts";
import { planCheck, type Plan } from "#checker/model-check/check/plan.ts";
import { createCheckRequest, listCheckRequests } from "#checker/model-check/check/check-request.ts";
import { formatHeadline } from "#checker/model-check/check/report/headline.ts";
import { listDetails } from "#checker/model-check/check/report/remarks.ts";
import { assessWholeCheck } from "#checker/model-check/check/whole-check.ts";
import { toVariant } from "#checker/library/arguments.ts";
import { isStartAllowed } from "#checker/model-check/modules/declarations/design.ts";
import {
  buildRow,
  passing,
  searched,
  skipped,
} from "#test/checker/model-check/check/report/rows.ts";
import { defineChange, defineModule, searchPart } from "#test/checker/model-check/check/support.ts";
import { findCase } from "#test/support/corpus.ts";
import { planFor, runPlan, selectTasks } from "#test/support/plan.ts";
import { createSeededFastCheckOptions } from "#test/support/seeded.ts";
import { extendedTest, selectBySuite, slowTest } from "#test/support/suite.ts";
import { parseTraceDocument } from "#traces/format/read.ts";

const runs = selectBySuite({ fast: 5, slow: 40, extended: 300 });

const releases = ["etcd-3.1.4", "etcd-3.3+prevote", "etcd-3.5.21", "etcd-3.6", "etcd-3.6+no-fsync"];
const changes = [defineChange("etcd-3.5.21"), defineModule({ extends: "etcd-3.6+joint" })];
const variants = [...releases, ...changes].map((each) => toVariant(each));

const anyValue = fc.oneof(
  fc.record({ members: fc.integer({ min: 3, max: 7 }) }),
  fc.record({ electionTick: fc.integer({ min: 3, max: 12 }) }),
  fc.record({ heartbeatInterval: fc.constantFrom(50, 100, 200, 300) }),
  fc.record({ electionTimeout: fc.constantFrom(1500, 2000, 5000) }),
  fc.record({ latency: fc.integer({ min: 1, max: 50 }) }),
);
const anyShared = fc.constantFrom<CheckRequestOptions>(
  {},
  { seed: 7 },
  { properties: ["safety", "RecoveryTime"] },
  { skip: ["EventuallyCommitted"] },
  { scenario: "rejoin" },
);

/** Names each search with each of its properties, whether it runs or a result says why it does not. */
const listAccountedFor = ({ tasks, omitted }: Plan): string[] => [
  ...listSearched({ tasks }),
  ...omitted.map(({ search, property }) => nameCase(search.id, property)),
];

const listSearched = ({ tasks }: Pick<Plan, "tasks">): string[] =>
  tasks
    .filter(({ role }) => role !== "baseline" && role !== "advice")
    .flatMap(({ search, properties }) => properties.map((name) => nameCase(search.id, name)));

const nameCase = (id: string, property: string) => `${id.replace("-rearranged", "")} ${property}`;

extendedTest("each row gets the tasks that it would get alone", async (context) => {
  const rows = fc.shuffledSubarray(variants, { minLength: 1, maxLength: 2 });
  const sizes = fc.uniqueArray(fc.integer({ min: 2, max: 7 }), { minLength: 1, maxLength: 2 });
  // Only a comparison draws the states that it has searched.
  const listTasks = ({ tasks }: Plan) =>
    tasks.map((task) => ({
      ...task,
      progressOptions: omit(task.progressOptions, ["foldsStates"]),
    }));

  await fc.assert(
    fc.property(rows, sizes, anyShared, (named, members, shared) => {
      fc.pre(named.length * members.length > 1);
      const varied = members.map((size) => ({ members: size }));
      const alone = named.flatMap((variant) =>
        varied.map((own) => planCheck(createCheckRequest(variant, { ...shared, ...own }))),
      );
      const together = listCheckRequests(named, shared, varied).map(planCheck);
      expect(together.map(listTasks)).toEqual(alone.map(listTasks));
      expect(together.map(({ omitted }) => omitted)).toEqual(alone.map(({ omitted }) => omitted));
    }),
    createSeededFastCheckOptions(context, runs),
  );
});

test("another size or timer keeps every search, and every search that must decide", async (context) => {
  const listRequired = ({ tasks }: Plan) =>
    listSearched({ tasks: tasks.filter(({ role }) => mustDecide(role)) });

  await fc.assert(
    fc.property(fc.constantFrom(...variants), anyShared, anyValue, (variant, shared, value) => {
      const [usual, other] = [planFor(variant, shared), planFor(variant, { ...shared, ...value })];
      expect(difference(listSearched(usual), listAccountedFor(other))).toEqual([]);
      expect(difference(listRequired(usual), listRequired(other))).toEqual([]);
    }),
    createSeededFastCheckOptions(context, runs),
  );
});

test("a quick check keeps every search in a larger cluster too", () => {
  const listQuick = (members: number) =>
    listSearched(planFor(defineModule(), { quick: true, members }));
  expect(difference(listQuick(3), listQuick(5))).toEqual([]);
});

extendedTest(
  "a module that rules out clusters gets each search with one that it allows, or is unknown",
  async (context) => {
    const usual = listSearched(planFor(defineModule()));
    const anySizes = fc
      .subarray([2, 3, 4, 5, 6, 7], { minLength: 1 })
      .filter((sizes) => sizes.some((size) => size > 2));

    await fc.assert(
      fc.property(anySizes, fc.nat(3), (sizes, neverLeads) => {
        const allowsStart = (nodes: readonly { id: number; role: string }[]) =>
          sizes.includes(nodes.length) &&
          nodes.every(({ id, role }) => id !== neverLeads || role !== "leader");
        const plan = planFor(defineModule({ allowsStart }));

        const unknown = plan.omitted.filter(({ verdict }) => verdict === "unknown");
        const kept = listAccountedFor({ ...plan, omitted: unknown });
        expect(difference(usual, kept)).toEqual([]);
        for (const { scope, setup, search } of plan.tasks) {
          if (scope.kind === "scenario") expect(isStartAllowed(setup), search.id).toBe(true);
          if (scope.kind === "sample")
            expect(
              scope.sizes.some((size) => sizes.includes(size)),
              search.id,
            ).toBe(true);
        }
      }),
      createSeededFastCheckOptions(context, runs),
    );
  },
);

const quorumOf =
  (count: number): NonNullable<VariantModule["quorum"]> =>
  ({ ids, voters }) =>
    ids.length >= Math.min(count, voters.length);

slowTest.for<[string, Partial<VariantModule>, CheckRequestOptions, string]>([
  [
    "five members",
    { allowsStart: ({ length }) => length === 5, quorum: quorumOf(3) },
    {},
    "mn-0 and sn-4 stay",
  ],
  ["four of five members", { quorum: quorumOf(4) }, { members: 5 }, "mn-0 stays"],
])("a design that needs %s still loses one", ([, fields, options, down]) => {
  const { tasks } = selectTasks(planFor(defineModule(fields), options), "member-down/mn-0");
  expect(tasks).toMatchObject([{ search: { where: `if ${down} down` } }]);
});

slowTest("a design for two members gets the searches of --members 2", () => {
  const ofDesign = planFor(defineModule({ allowsStart: ({ length }) => length === 2 }));
  expect(listSearched(ofDesign)).toEqual(listSearched(planFor(defineModule(), { members: 2 })));
  expect(ofDesign.omitted.filter(({ verdict }) => verdict === "unknown")).toEqual([]);
});

test("an excluded size is unknown, also if a property is named", () => {
  const variant = defineModule({ allowsStart: ({ length }) => length === 3 });
  const { omitted } = planFor(variant, { members: 5, properties: ["ElectionRounds"] });
  expect(omitted).toMatchObject([{ verdict: "unknown" }]);
});

slowTest("the counterexample of a rearranged scenario can be read back", async () => {
  const allowsStart = (nodes: readonly { role: string }[]) => nodes[2]?.role !== "leader";
  const variant = defineModule({ extends: "etcd-3.4", allowsStart });
  const plan = planFor(variant, { properties: ["EventuallyStableLeader"], electionTick: 3 });
  const { culprit } = await searchPart(plan, "rejoin-rearranged");
  expect(parseTraceDocument(JSON.stringify(culprit!.trace))).toMatchObject({ ok: true });
});

slowTest("a module that needs three members does not escape the transfer of two", async () => {
  const { line } = await searchPart(planFor(findCase("needs-three")), "transfer/around-write");
  expect(line).toMatch(/^FAIL .* campaigns with too short a log/);
});

slowTest("a sample states the sizes that it has run", async () => {
  const plan = planFor(defineModule({ allowsStart: ({ length }) => length !== 4 }));
  const outcome = await searchPart(plan, "random-faults/3", 0.5);
  expect(uniq(outcome.results.flatMap(({ bounds }) => bounds?.members ?? []))).toEqual([3, 5]);
  expect(listDetails(outcome)[0]!.items[0]).toContain("3 or 5 members");
});

extendedTest("generated starts are searched even if all of them are large", async () => {
  const plan = planFor("etcd-3.3+prevote", { members: 5 });
  const { results } = await searchPart(plan, "generated-starts/first", 0.05);
  expect(results[0]!.states).toBeGreaterThan(0);
});

slowTest("a panic counts in a sample that does not ask about it", async () => {
  const panicsOnTransfer = defineModule({
    step: (node, input, rules, base) => ({
      ...base(node, input, rules),
      ...(input.kind === "transferLeader" && { panic: "no transfers" }),
    }),
  });
  const { line } = await searchPart(planFor(panicsOnTransfer), "after-faults/1", 0.05);
  expect(line).toMatch(/^UNKNOWN .* may violate NoPanic .*"no transfers"/);
});

extendedTest("a panic in the trace of a worst case counts unless it is skipped", async () => {
  const panicsOnCampaign = defineModule({
    step(node, input, rules, base) {
      const result = base(node, input, rules);
      const panics = node.id === 2 && result.node.role === "preCandidate";
      return panics ? { ...result, panic: "no campaigns" } : result;
    },
  });
  const options = { scenario: "rejoin", properties: ["ElectionRounds"] };
  const { byProperty } = await runPlan(planFor(panicsOnCampaign, options));
  expect(byProperty["NoPanic"]!.verdict).toBe("violated");
  const skipped = await runPlan(planFor(panicsOnCampaign, { ...options, skip: ["NoPanic"] }));
  expect(skipped.verdict).toBe("pass");
});

// The known bugs of a release

const reads = searched("LinearizableReads", "none found");

test.for([
  ["etcd-3.5.21", "etcd#20418, fixed in 3.5.28"],
  ["etcd-3.3+prevote", "etcd#8501, fixed in 3.4.0"],
  ["etcd-3.4.10+prevote+parallel-fsync", "etcd#14370, fixed in 3.4.21"],
] as const)("%s does not pass a suite that misses its bug (%s)", ([name, bug]) => {
  const results = [...passing, reads, searched("LeaderCompleteness", "holds")];
  const row = buildRow(name, results, { members: 5 });
  const assessed = { ...row, results: [...results, ...assessWholeCheck(row, [])] };
  expect(decideOverallVerdict(assessed)).toBe("unknown");
  expect(formatHeadline(assessed)).toContain(bug);
});

test.for([
  ["the release has the fix", buildRow("etcd-3.5.28", [reads])],
  ["its property is skipped", buildRow("etcd-3.5.21", [skipped("LinearizableReads")])],
  ["only others are asked for", buildRow("etcd-3.5.21", passing)],
  ["only one scenario is", buildRow("etcd-3.5.21", [reads], { scenario: "reads" })],
] as const)("a known bug does not prevent a PASS if %s", ([, row]) => {
  expect(assessWholeCheck(row, [])).toEqual([]);
});

slowTest(
  "a required search that reaches its size is unknown, and the others still run",
  async () => {
    const plan = selectTasks(planFor("etcd-3.5.21", { members: 5 }), "reads", "any-state");
    const tasks = plan.tasks.map((task) =>
      mustDecide(task.role) ? { ...task, maxStates: 100 } : task,
    );
    const { verdict, culprit, results } = await runPlan({ ...plan, tasks });
    expect([verdict, culprit!.reason]).toEqual(["unknown", expect.stringContaining("etcd#20418")]);
    expect(results.map((each) => each.cause ?? each.verdict)).toEqual([
      "states",
      "holds",
      "suspicion",
    ]);
  },
);

extendedTest(
  "a livelock that passes the leadership on does not hold up the simulation",
  async () => {
    const plan = selectTasks(planFor(findCase("pass-back-and-forth")), "simulation");
    const { results } = await runPlan(plan);
    expect(results[0]!.reason).toContain("more than 100 leaders");
  },
);
