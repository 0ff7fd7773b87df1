/** The slow cases of remedies.test.ts, on recordings of real servers. */

import { existsSync } from "node:fs";

import { expect, test } from "vitest";

import { checkIncident } from "#checker/incident/diagnosis/incident.ts";
import { checkImprovement } from "#checker/incident/diagnosis/improvement.ts";
import { Limits } from "#checker/explore/limits.ts";
import { answerTask } from "#checker/plan/answer.ts";
import { runQuorate } from "#test/checker/cli/in-process.ts";
import { parseReport, runIncident } from "#test/checker/cli/incident-logs.support.ts";
import { explain } from "./causes.support.ts";
import { readArchive } from "./samples.ts";

const findLogs = (name: string) => readArchive("rejoins").find((each) => each.name === name)!.logs;

test("if the tick advance alone caused an outage, turning it off is a fix", async (context) => {
  const { code, out } = await runIncident(context, findLogs("same-term-3.1.12"), "--json");
  const { outages, improvement } = parseReport(out);
  expect(code).toBe(0);
  const story = outages[0]!.events.map(({ message }) => message).join(" ");
  expect(story).toMatch(/a campaigned early/);
  expect(story).not.toMatch(/cut off/);
  expect(improvement!.why!.findings[0]).toMatch(/^Without the tick advance .* nobody campaigns\.$/);
  expect(improvement!.conclusion).toMatch(/tick-advance=false or .* So does PreVote/);
});

test("in 3.3, the livelock needs the timer reset, and each command verifies its row", async (context) => {
  const { out } = await runIncident(context, findLogs("lost-elections-3.3.15"), "--json");
  const { why, rows, conclusion } = parseReport(out).improvement!;
  expect(why!.findings[1]).toMatch(
    /Without the timer reset \(\+paper-timer, model only\), it takes at most 4/,
  );
  expect(conclusion).toMatch(/Only PreVote ends the livelock/);
  for (const { command, trace, stableLeader } of [...rows, ...why!.experiments]) {
    const fails = stableLeader.status === "fail";
    expect(trace !== undefined && existsSync(trace)).toBe(fails);
    const args = command!.slice(command!.indexOf("check ")).replace(",RecoveryTime", "").split(" ");
    expect((await runQuorate(...args, "--no-out", "--quiet")).code, command).toBe(Number(fails));
  }
});

test("the tick advance is not blamed if the server logs that it skips it", async () => {
  const files = findLogs("lost-elections-3.3.15").map(({ name, text }) => {
    const skipping = text.replaceAll(
      /\S+ initial\S+ peer connection; fast-forwarding.*/g,
      "skipping initial election tick advance (election tick 5)",
    );
    return [name, skipping] as const;
  });
  expect((await explain(Object.fromEntries(files))).course).not.toMatch(/tick advance/);
});

test("if PreVote is on, only shorter timers are tried, and they are not called a fix", async () => {
  const { logs } = readArchive("current").find(
    ({ name }) => name === "leader-killed-and-back-3.6.6",
  )!;
  const explained = await explain(Object.fromEntries(logs.map(({ name, text }) => [name, text])));
  const [runners, limits] = [[answerTask], new Limits()];
  const { scenario } = (await checkIncident(explained, {}, runners, limits)).model!;
  const { improvement } = await checkImprovement({
    ...{ outage: explained.outage, rounds: 1, isStateKnown: true, mechanisms: [], runners, limits },
    scenario: { ...scenario, tickMs: 500 },
    settings: { release: "etcd-3.6.6", preVote: true, tickAdvance: true },
    version: "3.6.6",
  });
  expect(improvement.rows.map(({ id }) => id)).toEqual(["none", "timers"]);
  expect(improvement.conclusion).toMatch(/^PreVote is already on\. .* shorter with --heartbeat/);
});
