/** Tests where warnings are put on the common timeline. */

import { expect, test } from "vitest";

import { analyzeLogHistory } from "#checker/incident/diagnosis/analysis.ts";
import { placeWarnings } from "#checker/incident/diagnosis/placed-warnings.ts";
import { readHistoryFromTexts } from "#test/traces/logs/parse/fixtures.ts";

const election = "aaaaaaaaaaaaaaa1 became leader at term 7";
const warning = "W | wal: cannot write: no space left on device";

test.for([
  [
    "has only the journal's timestamp",
    `Mar 13 06:51:09 host etcd[846]: raft2026/03/13 05:51:09 INFO: ${election}`,
    `Mar 13 06:51:29 host etcd[846]: ${warning}`,
  ],
  [
    "lacks the time zone that a later line has",
    `2026-03-13 06:51:09.000000 I | raft: ${election}`,
    `2026-03-13 06:51:29.000000 ${warning}`,
    `{"level":"info","ts":"2026-03-13T06:52:00.000+0100","msg":"aaaaaaaaaaaaaaa1 became follower at term 8"}`,
  ],
])("places a warning that %s", async ([, ...lines]) => {
  const logs = analyzeLogHistory(await readHistoryFromTexts({ "a.log": lines.join("\n") }));
  expect(placeWarnings(logs).map(({ timeMs }) => timeMs)).toEqual([expect.closeTo(20_000)]);
});

test("counts a warning once, even if only one of its two files can align its timestamp", async () => {
  const prefix = "Mar 13 06:51:09 host etcd[846]:";
  const head = `${prefix} raft2026/03/13 05:51:09 INFO: ${election}`;
  const tail = `${prefix} restarting member aaaaaaaaaaaaaaa1 in cluster 5f at commit index 90\n${prefix} ${warning}`;
  const history = await readHistoryFromTexts({ "full.log": `${head}\n${tail}`, "tail.log": tail });
  expect(placeWarnings(analyzeLogHistory(history))).toHaveLength(1);
});
