/** Tests the fields `rules` and `unsupported` of a module, and what a check says about its base. */

import { describe, expect, test } from "vitest";

import type { CheckRequestOptions } from "#checker/model-check/check/check-options.ts";
import { formatHeadline } from "#checker/model-check/check/report/headline.ts";
import { contrastRows } from "#checker/model-check/check/report/differences.ts";
import { summarizeRow } from "#checker/model-check/check/report/json.ts";
import { formatJunitReport } from "#checker/model-check/check/report/junit.ts";
import { chooseHint } from "#checker/cli/output/hints.ts";
import { getVariantSteps } from "#checker/core/variant-steps/loaded-module.ts";
import { planForVariant } from "#checker/library/replay/other-variant.ts";
import { assertTraceUsesVariantModule, verifyTrace } from "#checker/library/replay/verify.ts";
import { buildRollout } from "#checker/model-check/options/build-rollout.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { buildRow, safe } from "#test/checker/model-check/check/report/rows.ts";
import { planFor, runPlan, scaleSamples, selectTasks } from "#test/support/plan.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { writeFile } from "./modules.support.ts";

const write = (fields: string, base = "etcd-3.6") =>
  writeFile(`import { ignore, isMessage, update } from "quorate";
    export const variant = { name: "mine", extends: "${base}", ${fields} };`);
const load = (fields: string, base?: string) => resolveVariant(write(fields, base));

const idleStep = "step: (node, input, rules, base) => base(node, input, rules)";
const harmlessStep = `step: (node, input, rules, base) => base(node, input, { ...rules, ownVote: "first" })`;
const refusesReads = `step: (node, input, rules, base) =>
  input.kind === "readIndex" ? { ...ignore(node), error: "not supported" } : base(node, input, rules)`;
const lacksAll = 'unsupported: ["reads", "snapshots", "membership"]';

/** Runs some searches of the quick check. */
const search = (file: string, ...names: string[]) =>
  runPlan(selectTasks(planFor(file, { quick: true }), ...names));
const sampleBriefly = (file: string) =>
  runPlan(scaleSamples(selectTasks(planFor(file, { quick: true }), "random-faults"), 0.2));

test.for([
  [
    "rules: { prevote: true }",
    'variant.rules: there is no rule "prevote" (did you mean "preVote"?)',
  ],
  ["rules: { electionTick: 5 }", "Choose the timeout with --election-tick"],
  ["rules: { oneEntryPerAppend: true }", "A step can pass it"],
  ['rules: { preVote: "yes" }', "variant.rules.preVote: expected one of true, false"],
  ["rules: []", "variant.rules: expected an object"],
  ['unsupported: ["learners"]', "variant.unsupported: expected an array with some of"],
  ['unsupported: "reads"', "variant.unsupported: expected an array with some of"],
  ['rules: { fsync: "instant" }, storage: { sync: () => "background" }', "storage has no effect"],
  ['rules: { fsync: "never" }, storage: { sync: () => "beforeSend" }', "fsync: it has no effect"],
])("a module with %s is refused", ([fields, error]) => expect(() => load(fields!)).toThrow(error));

describe("the base", () => {
  test("of a module with a step has its declarations", () => {
    const variant = load(`rules: { preVote: false }, unsupported: ["reads"], ${idleStep}`);
    const rules = { preVote: false, unsupported: "reads" };
    expect(variant).toMatchObject({ rules, base: { name: "etcd-3.6+declared", rules } });
    expect(getVariantSteps(variant).extended).toBeDefined();
  });

  test("of a module without a step is what it extends, whatever else it has", () => {
    for (const other of ["", "allowsStart: () => true"])
      expect(load(`rules: { preVote: false }, ${other}`).base).toEqual(resolveVariant("etcd-3.6"));
  });

  test("is unchanged by rules that it already has", () => {
    const variant = load(`rules: { preVote: true, fsync: "instant" }, ${idleStep}`);
    expect(variant.base).toEqual(resolveVariant("etcd-3.6"));
  });

  test("has no name without its module", () => {
    expect(() => resolveVariant("etcd-3.6+declared")).toThrow(/is the base of a module/);
  });

  test("is named in a comparison, with what the module lacks", () => {
    const compare = (fields: string) =>
      contrastRows([buildRow("etcd-3.6", []), buildRow(write(fields), [])]);
    expect(compare(`rules: { preVote: false }, ${idleStep}`)).toEqual([
      "mine is a module whose base is etcd-3.6+declared.",
    ]);
    expect(compare('unsupported: ["reads"]')).toEqual([
      "mine has the same rules as etcd-3.6. It declares no reads.",
    ]);
  });

  slowTest.for<[string, CheckRequestOptions]>([
    ["unknown", { scenario: "leader-down" }],
    ["fail", { set: ["preVote=false"] }],
  ])("gets no advice on declarations from one scenario (%s)", async ([verdict, options]) => {
    const file = write(`rules: { preVote: true }, ${idleStep}`, "etcd-3.4");
    const row = await runPlan(
      planFor(file, { ...options, properties: ["EventuallyStableLeader"] }),
    );
    expect(row.verdict).toBe(verdict);
    expect(chooseHint(row) ?? "").not.toContain("declarations");
  });

  slowTest("keeps a declared rule from hiding an idle step", async () => {
    const row = await sampleBriefly(write(`rules: { ownVote: "first" }, ${idleStep}`));
    expect(row.culprit?.reason).toContain("behaved exactly as etcd-3.6+declared");
    expect(chooseHint(row)).toContain("delete the step");
  });

  slowTest("keeps a declared rule from being marked as a difference", async () => {
    const forgetsVote = `step: (node, input, rules, base) =>
      input.kind === "restart" ? update(base(node, input, rules), { vote: 0 }) : base(node, input, rules)`;
    const row = await search(
      write(`rules: { preVote: true }, ${forgetsVote}`, "raft-basic"),
      "random-faults",
    );
    const marked = row.culprit!.trace!.steps.filter(({ differs }) => differs);
    expect(new Set(marked.map(({ action }) => action.kind))).toEqual(new Set(["restart"]));
    expect(row.baseFailure).toBeUndefined();
  });
});

describe("a FAIL", () => {
  slowTest("says if the base fails after the same actions", async () => {
    const row = await search(write(`rules: { fsync: "never" }, ${harmlessStep}`), "random-faults");
    expect(formatHeadline(row)).toContain(
      "Its base, etcd-3.6+declared, fails too after the same actions.",
    );
    expect(formatJunitReport([row]).match(/fails too after the same actions/g)).toHaveLength(1);
    expect(summarizeRow(row).baseFailure).toEqual({
      base: "etcd-3.6+declared",
      when: "sameActions",
    });
  });

  extendedTest(
    "says if the base livelocks outside the table, and does not advise its rules",
    async () => {
      const row = await search(
        write(harmlessStep.replace('"first"', '"afterRequests"'), "raft-basic+paper-timer"),
        "after-faults",
        "generated-starts",
      );
      expect(formatHeadline(row)).toContain("livelocks there too, though perhaps in another way.");
      expect(chooseHint(row)).toContain('unsupported: ["membership"]');
      // That base has PreVote, which this library lacks.
      expect(chooseHint(row)).not.toContain("etcd-3.6");
    },
  );

  extendedTest("does not blame a base that the declarations have cured", async () => {
    const ignoresVotes = `step: (node, input, rules, base) =>
      isMessage(input, "MsgVote") ? { ...base(node, input, rules), sent: [] } : base(node, input, rules)`;
    const file = write(
      `rules: { timerReset: "paper" }, ${lacksAll}, ${ignoresVotes}`,
      "raft-basic",
    );
    const row = await search(file, "scenario", "base");
    expect([row.verdict, row.baseFailure]).toEqual(["fail", undefined]);
    expect(chooseHint(row) ?? "").not.toContain("paper-timer");
  });

  slowTest("of a module without code replays with or without that module", async () => {
    const file = write('rules: { fsync: "never" }');
    const trace = (await search(file, "random-faults")).culprit!.trace!;
    expect(verifyTrace(trace).ok).toBe(true);
    expect(() => assertTraceUsesVariantModule(trace, resolveVariant(file))).not.toThrow();
    expect(() => assertTraceUsesVariantModule(trace, load("rules: { preVote: false }"))).toThrow(
      /other rules/,
    );
  });
});

describe("an unsupported feature", () => {
  test.for<[CheckRequestOptions, string]>([
    [{ scenario: "reads" }, "no reads"],
    [{ properties: ["LinearizableReads"] }, "no reads"],
    [{ scenario: "replace-member" }, "no membership changes"],
    [{ scenario: "rejoin-far-behind" }, "no snapshots"],
    [{ compactions: 1 }, "no snapshots"],
  ])("makes %j an error", ([options, lack]) => {
    expect(() => planFor(write(lacksAll), options)).toThrow(`mine declares that it has ${lack}`);
  });

  test("does not forbid a follower that lacks entries which etcd would have compacted", () => {
    expect(() => planFor(write(lacksAll), { set: ["mn-1.index=0"] })).not.toThrow();
  });

  test("is named by a PASS, and in its report", () => {
    const row = buildRow(write('unsupported: ["membership", "reads"]'), [safe]);
    expect(formatHeadline(row)).toMatch(
      /It declares no reads and no membership changes.* entries late/,
    );
    expect(summarizeRow(row).unsupported).toEqual(["reads", "membership"]);
  });

  test("of a rollout's old variant is left out only of the mixtures", () => {
    const rollout = buildRollout(
      load('rules: { ownVote: "first" }, unsupported: ["reads"]'),
      resolveVariant("etcd-3.6"),
    );
    const plan = planFor(rollout, { quick: true });
    const withReads = plan.tasks.filter(({ properties }) =>
      properties.includes("LinearizableReads"),
    );
    expect(new Set(withReads.map(({ search }) => search.kind))).toEqual(new Set(["alone"]));
    expect(
      formatHeadline({ request: plan.request, results: [safe], advisoryResults: [] }),
    ).toContain("mine declares no reads, so those were not tried during the upgrade.");
  });

  const panicsAtFeature = `${lacksAll}, step(node, input, rules, base) {
    const result = base(node, input, { ...rules, ownVote: "first" });
    const uses = [input.kind === "readIndex", input.change, node.applied !== undefined, node.log.base.last > 0];
    return { ...result, panic: [result.panic, "met an unsupported feature"][Number(uses.some(Boolean))] };
  }`;

  slowTest.for(["", "inputs: { nudge: {} },"])("is in no random execution (%s)", async (inputs) => {
    expect((await sampleBriefly(write(inputs + panicsAtFeature))).verdict).toBe("pass");
  });

  extendedTest("is in no search of the whole suite", async () => {
    expect((await runPlan(scaleSamples(planFor(write(panicsAtFeature)), 0.2))).verdict).toBe(
      "pass",
    );
  });

  slowTest(
    "is suggested to a module that refuses it, whose trace then no longer applies",
    async () => {
      const row = await search(write(refusesReads), "after-faults");
      expect(chooseHint(row)).toContain('unsupported: ["reads"]');
      expect(() => planForVariant(row.culprit!.trace!, load('unsupported: ["reads"]'))).toThrow(
        /no reads, but the trace/,
      );
    },
  );

  slowTest("leaves its refusal untested, and the hint says so", async () => {
    const row = await sampleBriefly(write(`unsupported: ["reads"], ${refusesReads}`));
    expect(row.verdict).toBe("unknown");
    expect(chooseHint(row)).toContain("is for reads, delete it, even if it is a refusal");
  });

  slowTest.for([
    ['unsupported: ["reads"]', "pass"],
    ['unsupported: ["reads"], rules: { readOnly: "leaseBased" }', "unknown"],
    ['unsupported: ["reads"], rules: { repeatedRead: "sameId" }', "unknown"],
  ])("gives a module with only %s the answer %s", async ([fields, verdict]) => {
    expect((await sampleBriefly(write(fields!))).verdict).toBe(verdict);
  });
});
