/** Tests the output, the files and the limits of a check that simulates a timeline. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { expect, test, type TestContext } from "vitest";

import { check, type ScenarioFile } from "#checker/api.ts";
import { formatChanceWithInterval } from "#checker/model-check/check/report/estimate.ts";
import { checkReportSchema, type CheckReport } from "#checker/model-check/check/report/schema.ts";
import { estimateProportion } from "#checker/model-check/methods/simulation/statistics.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { slowTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { findSchemaError } from "#traces/format/schema-errors.ts";
import { runQuorate } from "./in-process.ts";

function saveScenario(context: TestContext, fields: object): string {
  const path = join(createTempDirectory(context), "faults.json");
  writeFileSync(path, JSON.stringify(fields));
  return path;
}

const unwrap = (text: string): string => text.replaceAll(/\s+/g, " ");

test.for([
  [0, 1000, "0% (0-0.4)"],
  [1, 1000, "0.1% (0.02-1)"],
  [50, 100, "50% (40-60)"],
  [999, 1000, "99.9% (99-99.98)"],
] as const)("%i of %i runs are shown as %s", ([count, runs, text]) => {
  expect(formatChanceWithInterval(estimateProportion(count, runs))).toBe(text);
});

slowTest(
  "a list of values gives a row each, in the output and in both reports",
  async (context) => {
    const scenario = saveScenario(context, {
      timeline: [{ pause: "leader", for: ["500ms", "3s"] }],
    });
    const folder = join(createTempDirectory(context), "out");
    const { code, out } = await runQuorate(
      ...["check", "etcd-3.6", "--scenario", scenario, "--out", folder, "--quiet"],
    );
    expect(code).toBe(0);
    expect(unwrap(out)).toContain("changed the leader in 100% of the simulated runs with for = 3s");
    expect(unwrap(out)).toContain("500ms 1 s 0% (0-0.4) 0.50 s (0.50-0.50) 0.5 s (0.5-0.5)");
    expect(out).not.toMatch(/holds|PASS/);

    const report = JSON.parse(readFileSync(join(folder, "report.json"), "utf8")) as CheckReport;
    expect(findSchemaError(checkReportSchema, report)).toBeNull();
    expect(report.summary.map(({ properties }) => properties["RecoveryTime"])).toMatchObject([
      { verdict: "estimated", recovery: { meanMs: { value: expect.closeTo(500) as number } } },
      { verdict: "estimated", recovery: { timeline: { runs: 1000, leaderChange: { value: 1 } } } },
    ]);

    const page = readFileSync(join(folder, "index.html"), "utf8");
    expect(page).toContain("0% (0-0.4)");
    expect(page.match(/<polyline/g)).toHaveLength(2);
    expect((await runQuorate("replay", join(folder, "trace.json"))).code).toBe(0);
  },
);

slowTest("a lost quorum is reported as no recovery, without a mean", async (context) => {
  const scenario = saveScenario(context, {
    timeline: [{ crash: "leader" }, { crash: "follower" }],
  });
  const { out } = await runQuorate("check", "etcd-3.6", "--scenario", scenario, "--quiet");
  expect(unwrap(out)).toContain("without a stable leader in 100% of the simulated runs");
  expect(out).toContain("no recovery");
});

slowTest("a stall with RecoveryTime is simulated as a pause", async () => {
  const options = {
    scenario: "leader-stalls",
    set: "pauseTicks=600ms",
    property: "RecoveryTime",
  } as const;
  const { summary } = await check("etcd-3.6", options);
  const { meanMs, timeline } = summary.properties["RecoveryTime"]!.recovery!;
  expect(meanMs!.value).toBeCloseTo(600);
  expect(timeline!.leaderChange.value).toBe(0);
});

slowTest("a custom variant is simulated only under the leaders that it allows", async () => {
  const witness = join(repositoryRoot, "checker/examples/variants/witness-design.variant.ts");
  // The witness is member 3. If it led in some runs, its pause would stop commits.
  const scenario = { timeline: [{ pause: "sn-2", for: "500ms" }] } as unknown as ScenarioFile;
  const { summary } = await check(witness, { scenario });
  expect(summary.properties["RecoveryTime"]!.recovery!.meanMs!.value).toBe(0);
});

slowTest("an interrupted simulation is unknown, and keeps the runs that it has", async () => {
  let polls = 0;
  const signal = {
    get aborted() {
      return (polls += 1) > 150;
    },
  };
  const scenario = { timeline: [{ crash: "leader" }] } as unknown as ScenarioFile;
  const { verdict, summary } = await check("etcd-3.6", { scenario, signal });
  expect(verdict).toBe("unknown");
  expect(summary.properties["RecoveryTime"]!.recovery!.timeline!.runs).toBeLessThan(150);
});
