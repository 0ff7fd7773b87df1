/** Tests what the plan asks, and how a check accounts for it. Made-up answers replace the searches. */

import { setImmediate } from "node:timers/promises";

import { range, uniq } from "es-toolkit";
import fc from "fast-check";
import { expect, test, vi } from "vitest";

import { describeUnstarted } from "../../../checker/check/answer.ts";
import { check, type QuestionRunner } from "../../../checker/check/check.ts";
import type { Plan, PlanItem } from "../../../checker/check/plan-item.ts";
import { acceptExpectedViolations } from "../../../checker/check/expectations.ts";
import { resolvePlan } from "../../../checker/check/plan.ts";
import { buildCheckReport } from "../../../checker/check/results.ts";
import { summarizeCheck } from "../../../checker/check/summary.ts";
import { formatCheckReport } from "../../../checker/cli/output/check-report.ts";
import { Budget } from "../../../checker/explore/budget.ts";
import { isSampledScope } from "../../../checker/methods/method.ts";
import { withPremises } from "../../../checker/properties/properties.ts";
import type { Verdict } from "../../../traces/format/documents.ts";
import type { ModelOptions } from "../../../traces/format/options.ts";
import { createSeededFastCheckOptions } from "../../support/seeded.ts";
import { selectBySuite } from "../../support/suite.ts";
import { resolveExampleVariantPath } from "../variants/support.ts";

const module = resolveExampleVariantPath("keep-timer.variant.ts");
const json = resolveExampleVariantPath("../without-lead-fix.json");
const mutant = "mutant:pre-vote-changes-term";

const listQuestions = (plan: Plan): string[] =>
  uniq(plan.flatMap(({ id, properties }) => properties.map(({ name }) => `${id} ${name}`)));

test("every kind of change gets the same questions in the same rounds", () => {
  const describe = (variant: string) =>
    resolvePlan(variant, {}).map((item) => [
      item.round,
      item.role,
      item.scope,
      listQuestions([item]),
    ]);
  expect([describe(json), describe(mutant)]).toEqual([describe(module), describe(module)]);
});

test("a setting applies to the base too", () => {
  const { base } = resolvePlan(`${module}+lease-reads`, { preVote: true })[0]!.setup.variant;
  expect(base!.rules).toMatchObject({ readOnly: "leaseBased", preVote: true });
});

test.for<ModelOptions>([{ reads: 1 }, { scenario: "bootstrap", reads: 1 }])(
  "reads are checked in a scenario that allows them: %j",
  (options) => {
    expect(listQuestions(resolvePlan("etcd-3.6", options))).toContain("scenario LinearizableReads");
  },
);

/** Returns a runner that finds the violations that `isViolated` selects, after `countTurns` turns. */
const createRunner =
  (
    isViolated: (item: PlanItem, property: string) => boolean,
    countTurns = () => 0,
  ): QuestionRunner =>
  async (item) => {
    for (let left = countTurns(); left > 0; left -= 1) await setImmediate();
    const findings = withPremises(item.properties).map((property) => ({
      property,
      violation: isViolated(item, property.name) ? "made up" : null,
      gaps: isSampledScope(item.scope) ? ["only a sample"] : [],
      vacuity: null,
    }));
    return [
      { ...describeUnstarted(item)[0]!, findings, searches: [{ states: 1, stopReason: null }] },
    ];
  };

const names = [
  "ElectionSafety",
  "LinearizableReads",
  "EventuallyStableLeader",
  "EventuallyRecovers",
];

test("every planned question is reported, with the same outcome on any number of threads", async (context) => {
  const cases = fc.record({
    variant: fc.constantFrom("etcd-3.4", "etcd-3.6", json, mutant),
    options: fc.record(
      {
        members: fc.constantFrom(2, 5),
        delay: fc.constant(0),
        reads: fc.constant(1),
        effort: fc.constant(2),
      },
      { requiredKeys: [] },
    ),
    violations: fc.array(fc.tuple(fc.nat(), fc.constantFrom(...names), fc.boolean()), {
      maxLength: 3,
    }),
    accepted: fc.subarray(names),
    turns: fc.infiniteStream(fc.nat(6)),
  });
  const met = new Set<string | undefined>();
  await fc.assert(
    fc.asyncProperty(cases, async ({ variant, options, violations, accepted, turns }) => {
      const expectations = new Map(accepted.map((name): [string, Verdict] => [name, "violated"]));
      const plan = acceptExpectedViolations(resolvePlan(variant, options), expectations);
      const isViolated = (item: PlanItem, property: string): boolean =>
        violations.some(([position, name, isShared]) => {
          const asking = plan.filter(({ properties }) =>
            properties.some((each) => each.name === name),
          );
          const chosen = asking[position % asking.length]!;
          return name === property && (isShared ? item.scope === chosen.scope : item === chosen);
        });
      const result = await check(plan, new Budget(), [createRunner(isViolated)]);
      const slow = createRunner(isViolated, () => turns.next().value as number);
      expect(
        await check(
          plan,
          new Budget(),
          range(4).map(() => slow),
        ),
      ).toEqual(result);

      const report = buildCheckReport([result], expectations);
      expect(report.results.map(({ question, property }) => `${question} ${property}`)).toEqual(
        listQuestions(plan),
      );
      for (const { verdict, reason, notChecked } of report.results) {
        expect(verdict === "holds" || reason !== undefined).toBe(true);
        if (notChecked === "stopped") expect(report.verdict).toBe("fail");
        met.add(notChecked);
      }
      const screen = formatCheckReport(report, () => undefined, false)
        .join(" ")
        .replaceAll(/ +/g, " ");
      const { rows } = summarizeCheck(report).variants[0]!;
      expect(rows.flatMap(({ results }) => results)).toHaveLength(report.results.length);
      for (const { title } of rows) expect(screen).toContain(title);
    }),
    createSeededFastCheckOptions(context, selectBySuite({ fast: 20, slow: 200 })),
  );
  expect([...met]).toEqual(expect.arrayContaining(["stopped", "tooLarge"]));
});

test("a livelock of the base does not hide a violation that the last sample finds", async () => {
  const plan = resolvePlan(json, {});
  const runner = createRunner((item, property) =>
    item === plan.at(-1)
      ? property === "NoPanic"
      : item.id === "scenario" && property === "EventuallyStableLeader",
  );
  const watched = vi.fn(runner);
  const result = await check(plan, new Budget(), [watched]);
  expect(summarizeCheck(result).culprit!.property).toBe("NoPanic");
  const saysFails = watched.mock.calls.map(([, { options }]) => options.label.includes("fails"));
  expect([saysFails[0], saysFails.at(-1)]).toEqual([false, true]);
});
