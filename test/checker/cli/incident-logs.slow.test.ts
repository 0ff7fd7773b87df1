/** The slow cases of incident-logs.test.ts. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";

import { test } from "vitest";

import { parseTrace, replay } from "#checker/api.ts";
import type { RecordedLogFile } from "#test/tools/incidents/recording.ts";
import { runQuorate } from "./in-process.ts";
import { corpus, parseReport, runIncident } from "./incident-logs.support.ts";

const findLogs = (seed: number): readonly RecordedLogFile[] =>
  corpus.find(({ truth }) => truth.schedule.seed === seed)!.logs;

test("PreVote would not have helped a cluster whose leader was killed", async (context) => {
  const { code, out } = await runIncident(context, findLogs(1026), "--json");
  const { outages, analyzed, improvement, scenario } = parseReport(out);
  assert.deepEqual([code, outages[analyzed!]!.cause.kind], [0, "leaderDown"]);
  assert.ok(replay(parseTrace(readFileSync(outages[analyzed!]!.trace!, "utf8"))).ok);
  assert.equal(improvement!.preVote, "doesNotHelp");

  // The saved scenario gives `check` the same result as the first row.
  const { variant, rounds } = improvement!.rows[0]!;
  const flags = ["--scenario", scenario!, "--property", "ElectionRounds", "--quiet"];
  assert.match(
    (await runQuorate("check", variant, ...flags)).out,
    new RegExp(`ElectionRounds +at most ${rounds.text}\\s`),
  );
});

test("counts members without a log as down if their connections closed", async (context) => {
  const path = new URL("../../../checker/examples/two-killed/c.log.gz", import.meta.url);
  const log = { name: "c.log", text: gunzipSync(readFileSync(path)).toString() };
  const { improvement } = parseReport((await runIncident(context, [log], "--json")).out);
  assert.match(improvement!.bounds, /3 members \(2 down/);
});

test("says so if PreVote is already on", async (context) => {
  const { improvement } = parseReport((await runIncident(context, findLogs(530017), "--json")).out);
  assert.deepEqual([improvement!.preVote, improvement!.rows], ["alreadyOn", []]);
});

test("the screen for five members fits in 50 lines", async (context) => {
  for (const seed of [6232, 4021510]) {
    const { out } = await runIncident(context, findLogs(seed));
    assert.ok(out.trimEnd().split("\n").length <= 50, out);
  }
});
