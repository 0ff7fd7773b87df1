/** Tests lines whose writer, time or meaning is easy to mistake. */

import { expect, test } from "vitest";

import { buildIncidentReport } from "#checker/incident/render/report.ts";
import { readHistoryFromFiles } from "#traces/logs/parse/read-logs.ts";
import { formatScreenAndDetails, explain, type LogFiles } from "./causes.support.ts";

const show = async (files: LogFiles): Promise<string> =>
  formatScreenAndDetails(buildIncidentReport(await explain(files), null)).replaceAll(/\s+/g, " ");

const [a, b, c] = ["aaaaaaaaaaaaaaa1", "bbbbbbbbbbbbbbb2", "ccccccccccccccc3"];
const at = (time: string, text: string) => `2026-03-04 ${time}.000000 ${text}\n`;
const raft = (time: string, text: string) => at(time, `I | raft: ${text}`);
const follow = (id: string) =>
  raft("10:00:01", `${id} became follower at term 2`) +
  raft("10:00:02", `raft.node: ${id} elected leader ${c} at term 2`);
const bootstrap = (id: string) =>
  raft(
    "10:00:00",
    `newRaft ${id} [peers: [${a},${b},${c}], term: 0, commit: 0, applied: 0, lastindex: 0, lastterm: 0]`,
  );
const lead =
  raft("10:00:02", `${c} became leader at term 2`) +
  raft("10:00:02", `raft.node: ${c} elected leader ${c} at term 2`);
const peers = { "ash.log": bootstrap(a) + follow(a), "birch.log": bootstrap(b) + follow(b) };
const closed = at(
  "10:00:10",
  `E | rafthttp: failed to read ${c} on stream Message (unexpected EOF)`,
);
const rejectedFlag = "flag provided but not defined: -bogus\n";

test.for([
  at("10:00:09", "C | etcdmain: walpb: crc mismatch"),
  '{"level":"fatal","ts":"2026-03-04T10:00:09.000Z","caller":"etcdmain/etcd.go:204","msg":"discovery failed","error":"walpb: crc mismatch"}\n',
])("a log may hold only the fatal line %s", async (line) => {
  expect(await show({ ...peers, "cedar.log": line })).toContain("cedar cannot start");
});

test.for([bootstrap(a), ""])("a clock that is set back is no rotation (%#)", async (start) => {
  const stop = at("09:00:30", "N | pkg/osutil: received terminated signal, shutting down...");
  const chunks = [Buffer.from(start + follow(a) + stop)];
  const read = await readHistoryFromFiles([{ name: "ash.log", chunks }]);
  expect(read.ok && read.value.members[0]!.raft[0]!.order).toBe(0);
});

test("a rejected flag makes a member of etcd's container, but not of a sidecar", async () => {
  const label = (name: string, text: string) => text.replaceAll(/^(?=.)/gm, `[pod/${name}] `);
  const add = (text: string) => show({ "all.log": label("ash/etcd", peers["ash.log"]) + text });
  expect(await add(label("ash/etcd-readyz", rejectedFlag))).not.toContain("cannot start");
  const usage = `${rejectedFlag}Usage:\n  etcd [flags]\n`;
  expect(await add(label("cedar/etcd", usage))).toContain("cedar cannot start");
});

test("an unreadable log beside the others may be that of the missing member", async () => {
  expect(await show({ ...peers, "cedar.log": "other format\n" })).toContain("could not be read");
});

test.for([
  at("10:00:20", "C | etcdserver: failed to purge wal file open /wal: permission denied"),
  closed + at("10:00:20", "C | etcdserver: open /wal/1.tmp: permission denied"),
])("a running server that may not open a file did start (%#)", async (text) => {
  const screen = await show({ ...peers, "birch.log": text });
  expect(screen).toContain("birch exited with a fatal error");
  expect(screen).not.toMatch(/(cannot|could not) start/);
});

test("a rejected flag without a time leaves the time of the exit before it", async () => {
  const ash = peers["ash.log"] + closed + raft("10:00:11", `${a} became candidate at term 3`);
  const screen = await show({ ...peers, "ash.log": ash, "cedar.log": lead + rejectedFlag });
  expect(screen).toMatch(/cedar cannot start.*10:00:10 cedar went down/);
});

test("a port that may not be bound is no file", async () => {
  const text =
    at("10:00:09", "I | etcdmain: etcd Version: 3.4.23") +
    at("10:00:09", "C | etcdmain: listen tcp 0.0.0.0:443: bind: permission denied");
  const screen = await show({ ...peers, "cedar.log": text });
  expect(screen).toContain('cedar cannot start: "listen tcp');
  expect(screen).not.toContain("Check the path");
});

test("an ID that warned while a member still logged is not its later one", async () => {
  const warn = (time: string) =>
    `{"level":"warn","ts":"2026-03-04T${time}.000Z","caller":"rafthttp/http.go:500","msg":"request cluster ID mismatch","local-member-id":"ddddddddddddddd4","local-member-cluster-id":"ec5d5d37029337a9"}\n`;
  const own = `{"level":"info","ts":"2026-03-04T10:00:02.000Z","logger":"raft","msg":"${a} became follower at term 2"}\n`;
  const text = own + warn("10:00:00") + warn("10:00:09");
  expect(await show({ "all.log": text })).not.toContain("in another cluster");
});
