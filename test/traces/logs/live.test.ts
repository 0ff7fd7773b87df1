/**
 * Tests live mode, in which `explain` follows a growing log, and the discovery of logs on the local
 * machine.
 */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import test from "node:test";
import type { TestContext } from "node:test";

import { createLiveDiagnosisTracker } from "../../../traces/logs/diagnosis/follow.ts";
import type { LogHistory } from "../../../traces/logs/history/history.ts";
import { readHistoryFromStreams } from "../../../traces/logs/ingest/read-logs.ts";
import { discoverLocalLogs } from "../../../traces/logs/ingest/discover.ts";
import { repositoryRoot } from "../../support/figures.ts";
import { bundledCliCommand, pollUntil } from "../../checker/sweep/processes.ts";
import { readHistoryFromTexts, sampleMemberId, formatZapLine } from "./fixtures.ts";

const peerId = "9c64fba479c5e94";

/** Formats an etcd 3.5 log line with a timestamp `ageMs` in the past. */
const line = (message: string, ageMs = 0): string =>
  `${formatZapLine(`"${new Date(Date.now() - ageMs).toISOString()}"`, '"logger":"raft",', message)}\n`;

function spawnExplain(...args: readonly string[]) {
  const [node, program] = bundledCliCommand;
  const child = spawn(node, [program, "explain", ...args], { cwd: repositoryRoot, stdio: "pipe" });
  const output = { out: "", err: "" };
  child.stdout.on("data", (text: Buffer) => (output.out += text.toString()));
  child.stderr.on("data", (text: Buffer) => (output.err += text.toString()));
  const exitCode = new Promise<number | null>((resolve) => child.on("close", resolve));
  return { child, output, exitCode };
}

test("explains a complete log from standard input", async () => {
  const { child, output, exitCode } = spawnExplain();
  child.stdin.end(readFileSync(join(repositoryRoot, "test/traces/logs/samples/incident.txt")));
  assert.equal(await exitCode, 0);
  assert.match(output.out, /^No stable leader for 13\.0 s/);
});

test("reports leader changes while a log is being written, and prints the JSON report on Ctrl-C", async (context) => {
  const { child, output, exitCode } = spawnExplain("--format", "json");
  const waitFor = (status: RegExp): Promise<void> =>
    pollUntil(String(status), 60, () => status.test(output.err));
  const noise = setInterval(() => child.stdin.write(line("apply request took too long")), 100);
  context.after(() => {
    clearInterval(noise);
    child.kill();
  });
  child.stdin.write(
    line(`raft.node: ${sampleMemberId} elected leader ${peerId} at term 4`, 900_000),
  );
  await waitFor(/9c64fba479c5e94 is the leader \(term 4\)/);
  child.stdin.write(line(`raft.node: ${sampleMemberId} lost leader ${peerId} at term 4`));
  await waitFor(/a1b2c3d4e5f60718 has no leader/);
  clearInterval(noise);
  const election = line(`raft.node: ${sampleMemberId} elected leader ${sampleMemberId} at term 5`);
  child.stdin.write(election.slice(0, 50));
  child.stdin.write(election.slice(50));
  await waitFor(/a1b2c3d4e5f60718 is the leader \(term 5\)/);
  assert.equal(output.out, "");
  child.kill("SIGINT");
  await exitCode;
  assert.equal((JSON.parse(output.out) as { format: string }).format, "quorate-explanation");
});

/** Feeds lines one at a time, and checks the status after each. */
async function assertLiveStatuses(
  steps: readonly (readonly [line: string, status: RegExp])[],
): Promise<void> {
  const trackStatus = createLiveDiagnosisTracker();
  const statuses: string[] = [];
  let getHistory: () => LogHistory;
  function* feed(): Generator<string> {
    for (const [text] of steps) {
      yield text;
      statuses.push(trackStatus(getHistory()) ?? "unchanged");
    }
  }
  await readHistoryFromStreams([{ name: "-", chunks: feed() }], {
    onStart: (snapshot) => (getHistory = snapshot),
  });
  for (const [i, [, status]] of steps.entries()) assert.match(statuses[i]!, status);
}

test("live mode reports an election even if one member's clock is ahead", () =>
  assertLiveStatuses([
    [
      line(`raft.node: ${sampleMemberId} elected leader ${peerId} at term 2`, 900_000),
      /is the leader \(term 2\)/,
    ],
    [line(`raft.node: c3 elected leader ${peerId} at term 2`, -5000), /unchanged/],
    [line(`raft.node: ${sampleMemberId} lost leader ${peerId} at term 3`), /has no leader/],
    [
      line(`raft.node: ${sampleMemberId} elected leader c3 at term 3`),
      /c3 is the leader \(term 3\)/,
    ],
  ]));

test("live mode reports an election in Nomad", () => {
  const nomad = (second: number, role: string, fields: string): string =>
    `2031-03-04T05:06:0${second}.000Z [INFO]  nomad.raft: entering ${role} state: node="Node at 192.0.2.1:4647 [${role}]" ${fields}\n`;
  return assertLiveStatuses([
    [nomad(0, "follower", "leader-address=192.0.2.2:4647 leader-id=b"), /b is the leader/],
    [nomad(7, "candidate", "term=3"), /has no leader/],
    [nomad(9, "leader", ""), /192.0.2.1:4647 is the leader \(term 3\)/],
  ]);
});

test("keeps the newest lines and the startup information when the record limit is reached", async () => {
  const lines = Array.from(
    { length: 500 },
    (_, i) => `raft: ${sampleMemberId} became follower at term ${i + 1}`,
  );
  const text = ["etcdmain: etcd Version: 3.4.9", ...lines].join("\n");
  const { members, sources } = await readHistoryFromTexts({ "x.log": text }, { maxRecords: 100 });
  assert.equal(members[0]?.version, "3.4.9");
  const terms = members[0].raft.flatMap(({ parsed: { fields } }) =>
    "term" in fields ? [fields.term] : [],
  );
  assert.ok(terms.length >= 50 && terms.length <= 100);
  assert.deepEqual(
    terms,
    Array.from({ length: terms.length }, (_, i) => 501 - terms.length + i),
  );
  assert.match(sources[0]?.warnings.join() ?? "", /dropped \d+ older lines/);
});

test("shares the record limit between files when the first file alone would reach it", async () => {
  const createLog = (id: string, length: number): string =>
    Array.from({ length }, (_, i) => `raft: ${id} became follower at term ${i + 1}`).join("\n");
  const { members } = await readHistoryFromTexts(
    { "a.log": createLog("aaaaaaaaaaaaaaaa", 100), "b.log": createLog("bbbbbbbbbbbbbbbb", 30) },
    { maxRecords: 100 },
  );
  assert.deepEqual(
    members.map(({ raft }) => raft.length),
    [50, 30],
  );
});

/**
 * Creates a fake file system root that contains the given files. Also adds a fake journalctl to the
 * PATH, which reports the systemd units in `units`.
 */
function createFakeRoot(
  context: TestContext,
  files: Readonly<Record<string, string>>,
  units: readonly string[],
): string {
  const root = mkdtempSync(join(tmpdir(), "quorate-machine-"));
  const path = process.env["PATH"];
  context.after(() => {
    process.env["PATH"] = path;
    rmSync(root, { recursive: true });
  });
  const branches = `*--field*UNIT*) printf '%s\\n' ${units.join(" ")};; *--field*) ;; *) echo "of $*";;`;
  const journal = `#!/bin/sh\ncase "$*" in ${branches} esac\n`;
  for (const [name, text] of Object.entries({ ...files, "bin/journalctl": journal })) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), text);
  }
  chmodSync(join(root, "bin/journalctl"), 0o755);
  process.env["PATH"] = `${join(root, "bin")}:${path}`;
  return root;
}

test("discovers local logs in this order: Kubernetes pods, Docker containers, the systemd journal", async (context) => {
  const pod = "var/log/pods/kube-system_etcd-cp-1_0a1b2c3d";
  const docker = "var/lib/docker/containers";
  const root = createFakeRoot(
    context,
    {
      [`${pod}/etcd/0.log`]: "x",
      "var/log/pods/kube-system_coredns-1_5e6f/coredns/0.log": "x",
      [`${docker}/ab12/ab12-json.log`]: "x",
      [`${docker}/ab12/config.v2.json`]: '{"Name":"/etcd"}',
      [`${docker}/cd34/cd34-json.log`]: "x",
      [`${docker}/cd34/config.v2.json`]: '{"Name":"/web","Env":"ETCD=etcd"}',
    },
    ["sshd.service", "k3s.service", "etcd.service", "k3s-agent.service"],
  );
  mkdirSync(join(root, "var/log/containers"));
  symlinkSync(join(root, pod, "etcd/0.log"), join(root, "var/log/containers/etcd-cp-1.log"));
  const locations = [...discoverLocalLogs(root)];
  assert.deepEqual(
    locations.map(({ place }) => place.replaceAll(`${root}/`, "/")),
    [
      `/${pod}`,
      "/var/log/containers/etcd-cp-1.log",
      `/${docker}/ab12/ab12-json.log`,
      "the journal of etcd (last 24 hours)",
      "the journal of k3s (last 24 hours)",
    ],
  );
  const [journal] = locations.at(-1)?.sources ?? [];
  assert.ok(typeof journal === "object" && "chunks" in journal);
  const text = [];
  for await (const chunk of journal.chunks) text.push(chunk);
  const invocation = Buffer.concat(text as Uint8Array[]).toString();
  assert.match(invocation, /^of --since=-24h .* _SYSTEMD_UNIT=k3s\.service\n$/);
  assert.deepEqual([...discoverLocalLogs(join(root, "bin"))].length, 2);
});
