/** Tests which mitigations are compared, and from which state. */

import { readFileSync } from "node:fs";

import { expect } from "vitest";

import { Limits } from "#checker/core/explore/limits.ts";
import { explainIncident } from "#checker/analysis/incident/incident.ts";
import { listMitigations } from "#checker/analysis/incident/mitigations/list-mitigations.ts";
import { findSituation } from "#test/checker/analysis/incident/helpers.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { toScenarioFile } from "#traces/format/scenario-file.ts";
import type { LogSource } from "#traces/files/sources.ts";
import { readLogs } from "#checker/analysis/logs/parse/read-logs.ts";
import { resolvePackageFile } from "#traces/util/package-files.ts";

const example = readFileSync(resolvePackageFile("traces/examples/incident.txt"), "utf8");

async function listFor(sources: readonly LogSource[]) {
  const { analysis, match, report } = await explainIncident(
    await readLogs(sources),
    {},
    new Limits(),
  );
  return { report, remedies: listMitigations(analysis, match!) };
}

slowTest("the mitigations start before the step that deposes the leader", async () => {
  const { remedies } = await listFor([{ name: "incident.txt", text: example }]);
  expect(remedies.map(({ id }) => id)).toEqual([
    "none",
    "timers",
    "upgrade",
    "prevote",
    "prevention",
  ]);
  expect(toScenarioFile(remedies[0]!.scenario).cluster).toMatchObject([
    { name: "mn-0", term: 151, lead: "sn-2" },
    { name: "mn-1", term: 152 },
    { name: "sn-2", term: 151, role: "leader" },
  ]);
});

slowTest("a guessed release is not called the one that ran", async () => {
  const { remedies, report } = await listFor([
    {
      name: "incident.txt",
      text: example.replaceAll("etcd Version: 3.1.4", "restarting member 8296553e8d2c027d"),
    },
  ]);
  expect(remedies[0]!.label).toBe("etcd 3.1 (assumed), unchanged");
  expect(report.assumed.join()).toMatch(/etcd 3\.1 \(a guess/);
});

slowTest("PreVote gets no credit for equal timers", async () => {
  const { remedies } = await listFor(findSituation("unequal-timeouts-3.5.36"));
  expect(remedies.map(({ id }) => id)).toEqual(["none", "prevote"]);
  for (const { scenario } of remedies)
    expect(toScenarioFile(scenario).memberOverrides).toMatchObject({ kv2: { electionTick: 10 } });
});

extendedTest("shorter timers are no mitigation for a disk that stalls", async () => {
  const logs = findSituation("stalled-leader");
  expect((await listFor(logs)).remedies).toEqual([]);

  const withoutStall = logs.map(({ name, text }) => ({
    name,
    text: text.replaceAll(/^.*slow (?:fdatasync|disk).*\n/gm, ""),
  }));
  expect((await listFor(withoutStall)).remedies.map(({ id }) => id)).toEqual(["none", "timers"]);
});
