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

import { createArrivalTracker } from "../../../checker/commands/follow.ts";
import { leaderNews } from "../../../traces/logs/diagnosis/follow.ts";
import type { Timestamp } from "../../../traces/logs/history/history.ts";
import { discoverLocalLogs } from "../../../traces/logs/ingest/discover.ts";
import { root } from "../../support/figures.ts";
import { cli, until } from "../../checker/sweep/processes.ts";
import { historyOf, id, json } from "./reading.ts";

const other = "9c64fba479c5e94";

/** A line of etcd 3.5, written now or earlier. */
const line = (says: string, ageMs = 0): string =>
  `${json(`"${new Date(Date.now() - ageMs).toISOString()}"`, '"logger":"raft",', says)}\n`;

function explaining(...args: readonly string[]) {
  const [node, program] = cli;
  const child = spawn(node, [program, "explain", ...args], { cwd: root, stdio: "pipe" });
  const said = { out: "", err: "" };
  child.stdout.on("data", (text: Buffer) => (said.out += text.toString()));
  child.stderr.on("data", (text: Buffer) => (said.err += text.toString()));
  const ended = new Promise<number | null>((resolve) => child.on("close", resolve));
  return { child, said, ended };
}

test("a pipe that ends is explained, and nothing else is said", async () => {
  const { child, said, ended } = explaining();
  child.stdin.end(readFileSync(join(root, "test/traces/logs/samples/incident.txt")));
  assert.equal(await ended, 0);
  assert.match(said.out, /^No stable leader for 13\.0 s/);
  assert.equal(said.err, "");
});

test("a log that grows is told as it happens, torn lines too, and Ctrl-C gives one whole document", async () => {
  const { child, said, ended } = explaining("--format", "json");
  const says = (what: RegExp): Promise<void> => until(String(what), 60, () => what.test(said.err));
  child.stdin.write(line(`raft.node: ${id} elected leader ${other} at term 3`, 900_000));
  child.stdin.write(line(`raft.node: ${id} lost leader ${other} at term 3`, 800_000));
  child.stdin.write(line(`raft.node: ${id} elected leader ${other} at term 4`, 799_000));
  await says(/^So far: 9c64fba479c5e94 leads \(term 4\)\. [^\n]+\n$/);
  child.stdin.write(line(`raft.node: ${id} lost leader ${other} at term 4`));
  await says(/ {2}a1b2c3d4e5f60718 has lost its leader, 9c64fba479c5e94\.\n$/);
  const gain = line(`raft.node: ${id} elected leader ${id} at term 5`);
  child.stdin.write(gain.slice(0, 50));
  child.stdin.write(gain.slice(50));
  await says(/ {2}a1b2c3d4e5f60718 leads \(term 5\), .+ later\.\n$/);
  assert.equal(said.out, "");
  child.kill("SIGINT");
  await ended;
  assert.equal(said.err.split("\n").length, 4);
  assert.equal((JSON.parse(said.out) as { readonly format: string }).format, "quorate-explanation");
});

/** When a line arrives, after which wait, and how old it is then, in seconds. */
type Arrival = readonly [at: number, waited: number, age: number | null];

function newOnes(lines: readonly Arrival[]): readonly boolean[] {
  const { arrive, isNew } = createArrivalTracker();
  return lines.map(([at, waited, age]) => {
    arrive(at * 1000, waited * 1000);
    // The writer's clock is five hours ahead.
    const ms = (at - (age ?? 0) + 18_000) * 1000;
    const timestamp: Timestamp = { ms, resolutionMs: 1, aheadMs: 0, basis: "local" };
    return isNew(age === null ? null : timestamp);
  });
}

test("only lines that have just been written count as news", () => {
  const cases: Readonly<Record<string, readonly (readonly [...Arrival, isNew: boolean])[]>> = {
    "a pause, then changes": [
      [1, 0, 900, false],
      [1, 0, 300, false],
      [9, 8, 0, true],
      [9.1, 0.1, 0, true],
    ],
    "no stamps": [
      [1, 0, null, false],
      [9, 8, null, true],
    ],
    "a slow copy": [
      [1, 0, 900, false],
      [5, 4, 904, false],
      [5, 0, 700, false],
      [5, 0, 2, false],
    ],
    "read again": [
      [9, 8, 0, true],
      [20, 11, 500, false],
      [20, 0, 9, false],
      [20.5, 0.5, 0, true],
    ],
    "without a pause": [
      [1, 0, 900, false],
      [2, 0, 0, false],
      [4, 0.5, 0, false],
      [5.5, 0.5, 0, true],
    ],
  };
  for (const [name, lines] of Object.entries(cases)) {
    const found = newOnes(lines.map(([at, waited, age]) => [at, waited, age]));
    assert.deepEqual(
      found,
      lines.map(([, , , isNew]) => isNew),
      name,
    );
  }
});

test("each loss and gain of a leader is a sentence, with names as soon as the log has them", async () => {
  const news = leaderNews([{ id: other, name: "mn-1" }]);
  const said: string[] = [];
  const lines = [
    `raft.node: ${id} elected leader ${other} at term 3`,
    `${id} is starting a new election at term 3`,
    `raft.node: ${id} lost leader ${other} at term 4`,
    `raft.node: ${id} changed leader from ${other} to ${id} at term 5`,
    `raft.node: ${id} lost leader ${id} at term 5`,
  ];
  const text = lines
    .map((says, at) => `2031-03-04 05:06:0${at}.000000 I | raft: ${says}`)
    .join("\n");
  await historyOf(
    { "x.log": text },
    { onLine: (next, before) => said.push(news.take(next, before) ?? "") },
  );
  assert.deepEqual(said, [
    `05:06:00  ${id} follows mn-1 (term 3).`,
    "",
    `05:06:02  ${id} has lost its leader, mn-1.`,
    `05:06:03  ${id} leads (term 5), 1.0 s later.`,
    `05:06:04  ${id} no longer leads.`,
  ]);
  assert.equal(news.now(), `${id} has no leader.`);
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
  assert.match(sources[0]?.warnings.join() ?? "", /older lines are beyond the most/);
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
  assert.ok(typeof journal === "object" && "pieces" in journal);
  const text = [];
  for await (const piece of journal.pieces) text.push(piece);
  const asked = Buffer.concat(text as Uint8Array[]).toString();
  assert.match(asked, /^of --since=-24h .* _SYSTEMD_UNIT=k3s\.service\n$/);
  assert.deepEqual([...discoverLocalLogs(join(top, "bin"))].length, 2);
});
