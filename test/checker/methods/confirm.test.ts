import { join } from "node:path";

import { expect, test } from "vitest";

import { confirmFinding } from "../../../checker/methods/confirm.ts";
import { isSuspected } from "../../../checker/methods/finding.ts";
import { findProperty } from "../../../checker/properties/properties.ts";
import { check } from "../../support/api.ts";
import { describeUnstarted } from "../../../checker/plan/answer.ts";
import { resolvePlan } from "../../../checker/plan/plan.ts";
import { buildCheckResult } from "../../../checker/plan/results.ts";

const findCase = (name: string): string => join(import.meta.dirname, "../properties/cases", name);

test("a trace whose claim is rejected still shows the invariants that it violates", async () => {
  const { traces } = await check(
    { variant: findCase("rewrite.mjs"), scenario: findCase("led-pair.json") },
    { properties: ["LeaderAppendOnly"] },
  );
  const real = traces["LeaderAppendOnly"]!;
  const property = findProperty("TermMonotonic")!;
  const trace = { ...real, claim: { ...real.claim, property: property.name } };
  const finding = confirmFinding({ verdict: "violated", property, violation: "made up", trace });
  expect([finding.verdict, isSuspected(finding)]).toEqual(["unknown", true]);
  expect(finding.alsoViolates!.map(({ claim }) => claim)).toContainEqual(real.claim);

  // A later method that decides nothing must not make the check forget either.
  const scenario = findCase("led-pair.json");
  const properties = [property, findProperty("LeaderAppendOnly")!];
  const [task] = resolvePlan(findCase("rewrite.mjs"), { scenario }, properties);
  const [unfinished] = describeUnstarted(task!);
  const runs = [
    { ...unfinished!, method: "repetition", findings: [finding] } as const,
    unfinished!,
  ];
  expect(buildCheckResult(new Map([[task!, runs]])).results).toMatchObject([
    { property: "TermMonotonic", verdict: "unknown", suspected: true },
    { property: "LeaderAppendOnly", verdict: "violated" },
  ]);
});
