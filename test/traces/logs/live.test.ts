/** Logs that are read while they are written, and those that quorate finds by itself. */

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

import { createStatusTracker } from "../../../traces/logs/diagnosis/follow.ts";
import type { History } from "../../../traces/logs/history/history.ts";
import { readHistoryFromStreams } from "../../../traces/logs/ingest/read-logs.ts";
import { discoverLocalLogs } from "../../../traces/logs/ingest/discover.ts";
import { repositoryRoot } from "../../support/figures.ts";
import { bundledCliCommand, pollUntil } from "../../checker/sweep/processes.ts";
import { historyOf, id, json } from "./reading.ts";

const other = "9c64fba479c5e94";

/** A line of etcd 3.5, written now or earlier. */
const line = (says: string, ageMs = 0): string =>
  `${json(`"${new Date(Date.now() - ageMs).toISOString()}"`, '"logger":"raft",', says)}\n`;

function explaining(...args: readonly string[]) {
  const [node, program] = bundledCliCommand;
  const child = spawn(node, [program, "explain", ...args], { cwd: repositoryRoot, stdio: "pipe" });
  const said = { out: "", err: "" };
  child.stdout.on("data", (text: Buffer) => (said.out += text.toString()));
  child.stderr.on("data", (text: Buffer) => (said.err += text.toString()));
  const ended = new Promise<number | null>((resolve) => child.on("close", resolve));
  return { child, said, ended };
}

test("a pipe that ends is explained", async () => {
  const { child, said, ended } = explaining();
  child.stdin.end(readFileSync(join(repositoryRoot, "test/traces/logs/samples/incident.txt")));
  assert.equal(await ended, 0);
  assert.match(said.out, /^No stable leader for 13\.0 s/);
});

test("reports changes in a busy log as they happen, and prints one document on Ctrl-C", async (context) => {
  const { child, said, ended } = explaining("--format", "json");
  const waitFor = (status: RegExp): Promise<void> =>
    pollUntil(String(status), 60, () => status.test(said.err));
  const noise = setInterval(() => child.stdin.write(line("apply request took too long")), 100);
  context.after(() => {
    clearInterval(noise);
    child.kill();
  });
  child.stdin.write(line(`raft.node: ${id} elected leader ${other} at term 4`, 900_000));
  await waitFor(/9c64fba479c5e94 leads \(term 4\)/);
  child.stdin.write(line(`raft.node: ${id} lost leader ${other} at term 4`));
  await waitFor(/a1b2c3d4e5f60718 has no leader/);
  clearInterval(noise);
  const election = line(`raft.node: ${id} elected leader ${id} at term 5`);
  child.stdin.write(election.slice(0, 50));
  child.stdin.write(election.slice(50));
  await waitFor(/a1b2c3d4e5f60718 leads \(term 5\)/);
  assert.equal(said.out, "");
  child.kill("SIGINT");
  await ended;
  assert.equal((JSON.parse(said.out) as { format: string }).format, "quorate-explanation");
});

/** Feeds lines one at a time, and checks the status after each. */
async function assertLiveStatuses(
  steps: readonly (readonly [line: string, status: RegExp])[],
): Promise<void> {
  const trackStatus = createStatusTracker();
  const statuses: string[] = [];
  let getHistory: () => History;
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

test("live mode reports an election although one clock is ahead", () =>
  assertLiveStatuses([
    [line(`raft.node: ${id} elected leader ${other} at term 2`, 900_000), /leads \(term 2\)/],
    [line(`raft.node: c3 elected leader ${other} at term 2`, -5000), /unchanged/],
    [line(`raft.node: ${id} lost leader ${other} at term 3`), /has no leader/],
    [line(`raft.node: ${id} elected leader c3 at term 3`), /c3 leads \(term 3\)/],
  ]));

test("live mode reports an election in Nomad", () => {
  const nomad = (second: number, role: string, fields: string): string =>
    `2031-03-04T05:06:0${second}.000Z [INFO]  nomad.raft: entering ${role} state: node="Node at 192.0.2.1:4647 [${role}]" ${fields}\n`;
  return assertLiveStatuses([
    [nomad(0, "follower", "leader-address=192.0.2.2:4647 leader-id=b"), /b leads/],
    [nomad(7, "candidate", "term=3"), /has no leader/],
    [nomad(9, "leader", ""), /192.0.2.1:4647 leads \(term 3\)/],
  ]);
});

test("of a log without end the latest lines are kept, and what a member said once", async () => {
  const lines = Array.from(
    { length: 500 },
    (_, at) => `raft: ${id} became follower at term ${at + 1}`,
  );
  const text = ["etcdmain: etcd Version: 3.4.9", ...lines].join("\n");
  const { members, sources } = await historyOf({ "x.log": text }, { maxRecords: 100 });
  assert.equal(members[0]?.version, "3.4.9");
  const terms = members[0].raft.flatMap(({ parsed: { fields } }) =>
    "term" in fields ? [fields.term] : [],
  );
  assert.ok(terms.length >= 50 && terms.length <= 100);
  assert.deepEqual(
    terms,
    Array.from({ length: terms.length }, (_, at) => 501 - terms.length + at),
  );
  assert.match(sources[0]?.warnings.join() ?? "", /dropped \d+ older lines/);
});

/** A machine's root folder with these files; its journal has one unit of each name. */
function machine(
  context: TestContext,
  files: Readonly<Record<string, string>>,
  units: readonly string[],
): string {
  const top = mkdtempSync(join(tmpdir(), "quorate-machine-"));
  const path = process.env["PATH"];
  context.after(() => {
    process.env["PATH"] = path;
    rmSync(top, { recursive: true });
  });
  const answers = `*--field*UNIT*) printf '%s\\n' ${units.join(" ")};; *--field*) ;; *) echo "of $*";;`;
  const journal = `#!/bin/sh\ncase "$*" in ${answers} esac\n`;
  for (const [name, text] of Object.entries({ ...files, "bin/journalctl": journal })) {
    mkdirSync(dirname(join(top, name)), { recursive: true });
    writeFileSync(join(top, name), text);
  }
  chmodSync(join(top, "bin/journalctl"), 0o755);
  process.env["PATH"] = `${join(top, "bin")}:${path}`;
  return top;
}

test("the logs of this machine are found: pods first, then Docker, then the journal", async (context) => {
  const pod = "var/log/pods/kube-system_etcd-cp-1_0a1b2c3d";
  const docker = "var/lib/docker/containers";
  const top = machine(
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
  mkdirSync(join(top, "var/log/containers"));
  symlinkSync(join(top, pod, "etcd/0.log"), join(top, "var/log/containers/etcd-cp-1.log"));
  const found = [...discoverLocalLogs(top)];
  assert.deepEqual(
    found.map(({ place }) => place.replaceAll(`${top}/`, "/")),
    [
      `/${pod}`,
      "/var/log/containers/etcd-cp-1.log",
      `/${docker}/ab12/ab12-json.log`,
      "the journal of etcd (last 24 hours)",
      "the journal of k3s (last 24 hours)",
    ],
  );
  const [journal] = found.at(-1)?.sources ?? [];
  assert.ok(typeof journal === "object" && "chunks" in journal);
  const text = [];
  for await (const piece of journal.chunks) text.push(piece);
  const asked = Buffer.concat(text as Uint8Array[]).toString();
  assert.match(asked, /^of --since=-24h .* _SYSTEMD_UNIT=k3s\.service\n$/);
  assert.deepEqual([...discoverLocalLogs(join(top, "bin"))].length, 2);
});
