/** Tests where the logs end because a member has left the history of its cluster. */

import { expect, test } from "vitest";

import {
  bootstrap,
  elect,
  start,
  writeLogs,
  type Step,
} from "#test/checker/analysis/incident/script.ts";
import { readLogs } from "#checker/analysis/logs/parse/read-logs.ts";

test.for([
  ["forced", ["forcing restart of member $ in cluster 5f at commit index 7"]],
  [
    "restored",
    ["newRaft $ [peers: [$a,$b,$c], term: 1, commit: 3, applied: 3, lastindex: 3, lastterm: 1]"],
  ],
  ["emptied", start(0)],
  ["otherCluster", ["restarting member $ in cluster 7e at commit index 7"]],
] as const)("every log ends before a start that is %s", async ([kind, lines]) => {
  const ordinary: Step = [5, "b", ["restarting member $ in cluster 5f at commit index 7"]];
  const { reset, members } = await readLogs(
    writeLogs(...bootstrap, ordinary, [10, "c", lines], ...elect(12, "b", 3, "c")),
  );
  expect(reset).toMatchObject({ kind, member: "c" });
  expect(members.flatMap(({ raft }) => raft).filter(({ text }) => text.includes("term 3"))).toEqual(
    [],
  );
});

test("a peer's log shows that a member with an empty disk has run before", async () => {
  const ofPeers = bootstrap.filter(([, member]) => member !== "a");
  const { reset } = await readLogs(writeLogs(...ofPeers, [20, "a", start(0)]));
  expect(reset).toMatchObject({ kind: "seemsEmptied", member: "a" });
});

test("without time zones, a first start that seems hours late is no reset", async () => {
  const [a, ...others] = writeLogs(...bootstrap);
  const { reset } = await readLogs([
    { ...a!, text: a!.text.replaceAll(" 10:", " 18:") },
    ...others,
  ]);
  expect(reset).toBeNull();
});

test("a member that founds a cluster beside an older one has lost its data", async () => {
  const founding: Step = [20, "a", [...start(0), "$ became follower at term 1"]];
  const { reset } = await readLogs(writeLogs([1, "b", start(7)], founding));
  expect(reset).toMatchObject({ kind: "seemsEmptied", member: "a" });
});

test("a copy in another format is an error, and no restart", async () => {
  const [log] = writeLogs(...bootstrap);
  const copy = { name: "a.journal", text: log!.text.replaceAll("2026-01-05", "Jan 05") };
  await expect(readLogs([log!, copy])).rejects.toThrow(/has lines of the same member/);
});

test("voters that the others never mention may be a second cluster", async () => {
  const [log] = writeLogs(...elect(1, "a", 7));
  const other = { name: "other.log", text: log!.text.replaceAll(/\b[abc](?=[abc]{15})/g, "d") };
  expect((await readLogs([log!, other])).reset?.kind).toBe("otherVoters");
});

test.for([
  ["their voters", (member: string): Step => [0, member, start(7)]],
  [
    "their cluster ID, although all voters were replaced",
    (member: string): Step => [
      0,
      member,
      [
        "restarting member $ in cluster 5f at commit index 9",
        "$ became follower at term 7",
        "newRaft $ [peers: [$], term: 7, commit: 9, applied: 5, lastindex: 9, lastterm: 7]",
      ],
    ],
  ],
] as const)("logs with only start-up lines are of one cluster by %s", async ([, toStep]) => {
  expect((await readLogs(writeLogs(toStep("a"), toStep("b")))).reset).toBeNull();
});
