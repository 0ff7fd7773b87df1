/** Tests what is asked about each mitigation, and where the answers go. Nothing is searched. */

import { expect, test, vi } from "vitest";

import * as planning from "#checker/model-check/check/plan.ts";
import type { Result } from "#checker/model-check/check/result.ts";
import * as running from "#checker/model-check/check/run-plan.ts";
import { checkMitigations } from "#checker/analysis/incident/mitigations/check-mitigations.ts";
import type { Mitigation } from "#checker/analysis/incident/types.ts";
import { builtInScenarios } from "#model/cluster/scenarios/catalog.ts";
import { getVariantByName } from "#test/checker/analysis/incident/helpers.ts";

const variant = getVariantByName("etcd-3.4");
const partition = builtInScenarios.find(({ name }) => name === "partition")!;

async function check(
  id: Mitigation["id"],
  { members = 3, outageMs = null as number | null, results = [] as Result[] },
) {
  vi.spyOn(planning, "planCheck").mockImplementation((request) => ({
    request,
    tasks: [],
    omitted: [],
    assessesCoverage: false,
  }));
  const run = vi
    .spyOn(running, "runCheck")
    .mockImplementation(({ request }) =>
      Promise.resolve({ request, results, advisoryResults: [] }),
    );
  const mitigation = { id, label: "a row", variant, scenario: { ...partition, members } };
  const [checked] = await checkMitigations([mitigation], outageMs, () => Promise.resolve([]));
  return { checked, request: run.mock.lastCall![0].request };
}

test.for<[Mitigation["id"], object, string, isDrawn: boolean, effort: number | undefined]>([
  ["none", {}, "ElectionRounds safety RecoveryTime", true, 0.25],
  ["none", { outageMs: 0 }, "ElectionRounds safety RecoveryTime", true, 0.25],
  ["timers", { outageMs: 1500 }, "RecoveryTime", false, 0.25],
  ["upgrade", {}, "ElectionRounds RecoveryTime", true, 0.25],
  ["prevote", {}, "ElectionRounds safety RecoveryTime TimeToStableLeader", true, 0.25],
  ["prevote", { members: 4 }, "ElectionRounds safety RecoveryTime", true, 0.25],
  ["prevention", {}, "ElectionRounds", false, undefined],
])("the row %s with %j asks for %s", async ([id, given, properties, isCompared, effort]) => {
  const { request } = await check(id, given);
  expect(request.named.join(" ")).toBe(`EventuallyStableLeader ${properties}`);
  expect(request.options.effort).toBe(effort);
  expect(request).toMatchObject({
    label: "a row",
    isCompared,
    options: { maxSeconds: Infinity, scenario: { extends: "partition" } },
  });
});

test("the chance of an outage as long as the real one is asked for", async () => {
  const { request } = await check("none", { outageMs: 1500 });
  expect(request.named).toContain("RecoveryTime:1500ms");
});

test("each result goes to its own column", async () => {
  const recovery = { latencyMs: 2 };
  const results = [
    { property: "ElectionSafety" },
    { property: "TimeToStableLeader" },
    { property: "RecoveryTime", verdict: "estimated", recovery },
    { property: "ElectionRounds" },
    { property: "EventuallyStableLeader" },
    { property: "LogMatching" },
  ] as Result[];
  expect((await check("prevote", { results })).checked).toMatchObject({
    id: "prevote",
    stableLeader: { property: "EventuallyStableLeader" },
    rounds: { property: "ElectionRounds" },
    safety: [{ property: "ElectionSafety" }, { property: "LogMatching" }],
    slowest: { property: "TimeToStableLeader" },
    recovery,
  });
});
