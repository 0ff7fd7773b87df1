/** Tests the answers on real logs that were cut as operators cut them, and on their nearest whole ones. */

import { readFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";

import { sortBy } from "es-toolkit";
import { expect, test } from "vitest";

import { validateLogs } from "#checker/analysis/incident/invariants/validate.ts";
import { listCauses } from "#checker/analysis/incident/wording/explanation.ts";
import { explainLogs, findSituation } from "#test/checker/analysis/incident/helpers.ts";
import { readCorpus } from "#test/tools/incidents/corpus.ts";
import type { RecordedLogFile } from "#test/tools/incidents/recording.ts";
import { scoreInput } from "#test/tools/incidents/score.ts";
import { joinIntoLog, splitIntoTimedLines } from "#test/tools/incidents/timed-lines.ts";
import { campaign, hear, stop, writeLogs } from "#test/checker/analysis/incident/script.ts";
import { readLogs } from "#checker/analysis/logs/parse/read-logs.ts";

const validateSituation = async (name: string) => validateLogs(await readLogs(findSituation(name)));

test("a fallen term is undecided if --tail has dropped the restart", async () => {
  const validation = await validateSituation("tail-lacks-restart");
  expect(validation.violations).toEqual([]);
  expect(validation.verdict).not.toBe("consistent");
  expect(JSON.stringify(validation)).toContain("the log shows no start between them");
});

test("a data directory that was reverted to an old copy is a violation", async () => {
  const { violations } = await validateSituation("reverted-data-directory");
  expect(violations.map(({ invariant }) => invariant)).toEqual(["TermMonotonic"]);
});

test("files that share less than a second are refused", async () => {
  await expect(validateSituation("overlapping-files")).rejects.toThrow(
    "m1-later.log:1: m1.log has lines of the same member from the same time",
  );
});

test("a rolling restart without its start-up lines has only handovers", async () => {
  const { outages } = await explainLogs(findSituation("rolling-restart-without-starts"));
  expect(outages.map(({ cause, isOngoing }) => [cause.kind, isOngoing])).toEqual(
    Array.from({ length: 4 }, () => ["handover", false]),
  );
});

test("closed connections explain a silence, even if a slow follower times out late", async () => {
  const causes = listCauses(await explainLogs(findSituation("kill-and-slow-follower")));
  expect(causes[0]!.text).toMatch(/^m1 closed or refused connections from m2 and m3/);
  expect(causes.map(({ text }) => text).join(" ")).not.toContain("do not show");
});

const grep = (logs: readonly RecordedLogFile[], keeps: (line: string) => boolean) =>
  logs.map(({ name, text }) => ({ name, text: `${text.split("\n").filter(keeps).join("\n")}\n` }));

test.for([
  ["-i 'candidate\\|vote'", /candidate|vote/i],
  ["elect", /elect/],
  ["-v leader", /^(?!.*leader)/],
  ["-v raft.node", /^(?!.*raft\.node)/],
  ["-v follower", /^(?!.*follower)/],
  ["-v candidate", /^(?!.*candidate)/],
  ["-v received", /^(?!.*received)/],
] as const)("after grep %s, nothing is concluded from a missing line", async ([, pattern]) => {
  const report = await explainLogs(
    grep(findSituation("follower-rejoins"), (line) => pattern.test(line)),
  );
  expect(report).toMatchObject({ outages: [], story: [], lastFacts: [], fixes: [] });
  expect(report.title).toContain("too incomplete");
  expect(report.gaps[0]!.text).toMatch(/^A filter has removed lines/);
});

test.for([
  ["MsgAppResp", /^A term jumps/],
  ["newRaft", /^A filter has removed lines/],
  [" I | ", /no line has that level/],
] as const)(
  "after grep -vF '%s', a livelock has no outage to list or choose",
  async ([word, gap]) => {
    const whole = ["mn-0", "mn-1", "sn-2"].map((name) => {
      const url = new URL(`../reproduction/rejoins/livelock-13.1s/${name}.log.gz`, import.meta.url);
      return { name: `${name}.log`, text: String(gunzipSync(readFileSync(url))) };
    });
    const logs = grep(whole, (line) => !line.includes(word));
    const report = await explainLogs(logs);
    expect(report).toMatchObject({ outages: [], story: [], lastFacts: [], fixes: [] });
    expect(report.gaps[0]!.text).toMatch(gap);
    await expect(explainLogs(logs, { outage: 1 })).rejects.toThrow(
      "too incomplete to list outages",
    );
  },
);

test("a cut line may be the one that names a leader", async () => {
  const cut = [11, "c", ["raft.node: $ elected leader $a at"]] as const;
  const { outages, gaps } = await explainLogs(
    writeLogs(campaign(10, "c", 3), cut, [12, "c", stop]),
  );
  expect([outages, gaps[1]!.text]).toEqual([[], expect.stringContaining("has cut lines")]);
});

test("a follower that becomes one again in its term shows a filtered restart", async () => {
  const logs = writeLogs(
    [1, "c", hear("MsgHeartbeat", "a", 2, 3)],
    [9, "c", ["$ became follower at term 3"]],
    campaign(10, "c", 4),
  );
  const { outages, gaps } = await explainLogs(logs);
  expect([outages, gaps[0]!.text]).toEqual([[], "A filter has removed lines of c."]);
});

test("a single campaign without its votes shows a filter, if the log goes on", async () => {
  const start = [10, "c", ["$ became candidate at term 3"]] as const;
  const { title } = await explainLogs(writeLogs(start, [19, "c", ["election = 1000ms"]]));
  expect(title).toContain("too incomplete");
  expect((await explainLogs(writeLogs(start))).outages).toHaveLength(1);
});

test("one file without labels, newest line first, says that it cannot tell members apart", async () => {
  const lines = findSituation("follower-rejoins").flatMap(splitIntoTimedLines);
  const { gaps } = await explainLogs([joinIntoLog("all.log", sortBy(lines, ["timeMs"]).reverse())]);
  expect(gaps.map(({ text }) => text).join()).toContain("mixes members without labels");
});

test("a founder does not stay the sole voter because grep has dropped the additions", async () => {
  const recording = readCorpus().find(({ name }) => name === "kubeadm-3.6")!;
  const given = recording.logs.filter(({ name }) => name !== "m2.log");
  const logs = grep(given, (line) => line.includes("term"));
  expect(await scoreInput(recording, { kind: "cut", label: "grep term", logs })).toEqual([]);
});
