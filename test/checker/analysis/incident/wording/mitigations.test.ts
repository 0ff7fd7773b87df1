/** Tests what the results of the mitigations mean for the screen and the exit code. */

import { expect, test } from "vitest";

import type { Verdict } from "#checker/verdict/result.ts";
import type { Result } from "#checker/model-check/check/result.ts";
import { judgeIncident } from "#checker/analysis/incident/incident.ts";
import { describeMitigations } from "#checker/analysis/incident/wording/mitigations.ts";
import { builtInScenarios } from "#model/cluster/scenarios/catalog.ts";
import { explainLogs, getVariantByName } from "#test/checker/analysis/incident/helpers.ts";
import { bootstrap, writeLogs } from "#test/checker/analysis/incident/script.ts";

const search = { kind: "scenario", id: "scenario", where: "in the scenario" } as const;
const toResult = (property: string, verdict: Verdict) => ({ search, property, verdict }) as Result;

test.for<[Verdict, Verdict[], RegExp, string]>([
  ["holds", ["holds", "vacuous"], /^Every interleaving.*Safety holds/, "pass"],
  ["violated", ["holds"], /up to the first livelock/, "pass"],
  ["unknown", ["holds"], /^Some interleavings/, "unknown"],
  ["holds", ["vacuous"], /No execution exercises the safety properties/, "unknown"],
  ["holds", ["holds", "none found"], /Safety is unknown/, "unknown"],
  ["not checked", ["unknown", "violated"], /ElectionSafety is violated/, "fail"],
])("liveness %s with safety %j", async ([liveness, safety, text, answer]) => {
  const report = await explainLogs(writeLogs(...bootstrap));
  const mitigation = {
    id: "none",
    label: "as it was",
    variant: getVariantByName("etcd-3.4"),
    scenario: builtInScenarios[0]!,
    stableLeader: toResult("EventuallyStableLeader", liveness),
    safety: safety.map((verdict) => toResult("ElectionSafety", verdict)),
    rounds: undefined,
    slowest: undefined,
    recovery: undefined,
  } as const;
  const remedies = describeMitigations([mitigation], { fixes: [], hasPreVote: false });
  expect(remedies.checked.join(" ")).toMatch(text);
  expect(judgeIncident({ ...report, remedies })).toBe(answer);
});
