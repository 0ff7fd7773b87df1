/** Tests the story of an outage: its phases, its loops, and the rules that it blames. */

import { expect, test } from "vitest";

import { createOutageScenario } from "#checker/incident/diagnosis/outage-scenario.ts";
import { buildIncidentReport } from "#checker/incident/render/report.ts";
import { reproduceOutage } from "#test/checker/incident/helpers.ts";
import { extendedTest } from "#test/support/suite.ts";
import { explain, formatScreen, recordings, type LogFiles } from "./causes.support.ts";
import { readSamples } from "./samples.ts";
import { incidentText } from "./weakening.support.ts";

const samples = readSamples<Record<string, LogFiles>>("phases");

const listLoops = async (files: LogFiles) =>
  (await explain(files)).outage.events.flatMap(({ loop, rules }) => (loop ? [rules] : []));

test.for([
  [140, []],
  [230, [["lease", "mistakenLeader"]]],
  [255, [["lease", "mistakenLeader"], ["timerReset"]]],
] as const)(
  "the first %i lines of etcd#9464 have only the loops that they show twice",
  async ([count, loops]) => {
    expect(await listLoops({ "incident.txt": incidentText.split("\n", count).join("\n") })).toEqual(
      loops,
    );
  },
);

test("one lost election and a burst of old requests are no loop", async () => {
  expect(await listLoops(recordings["follower-partitioned"]!)).toEqual([]);
});

test.for(["why-flips", "why-flips-whole"])(
  "in %s, an election that a rival won is no turn of a loop",
  async (name) => {
    expect(await listLoops(samples[name]!)).toEqual([]);
  },
);

test("the tick advance is blamed only if its campaign cost time", async () => {
  const { course } = await explain(samples["why-tick"]!);
  expect(course).toMatch(/db1 and db3 .* ignored 2 vote requests from db2/);
  expect(course).not.toMatch("tick advance");
  // Here, both peers also ignored that campaign, but its term deposed the next leader.
  expect((await explain({ "incident.txt": incidentText })).course).toMatch("tick advance");
});

test("the screen does not depend on the name of the file", async () => {
  const show = async (name: string) =>
    formatScreen(buildIncidentReport(await explain({ [name]: incidentText }), null)).replace(
      name,
      "",
    );
  expect(await show(`${"a-long-name-".repeat(8)}.txt`)).toBe(await show("incident.txt"));
});

extendedTest.for(["why-flips", "why-flips-whole"])(
  "the checks of %s start from the logged terms",
  async (name) => {
    const { logs, facts } = await explain(samples[name]!);
    const { trace } = (await reproduceOutage(logs.history))!;
    const { cluster } = createOutageScenario(trace!, facts, logs);
    expect(cluster!.map(({ term }) => term)).toEqual([3, 3, 6]);
  },
);
