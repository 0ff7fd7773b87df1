/** Tests the checks, report, options and proxies of `quorate drill`, without running etcd. */

import assert from "node:assert/strict";
import test from "node:test";
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import type { TestContext } from "node:test";
import { createServer, request } from "node:http";
import type { Server } from "node:http";
import { connect } from "node:net";
import { once } from "node:events";

import fc from "fast-check";

import { computeRecoveryTimeOdds } from "../../../checker/check/odds.ts";
import { createSilentSearchContext } from "../../../checker/explore/search-context.ts";
import { buildModelSetup } from "../../../checker/check/setup.ts";
import { runKsTest, passesKsTest } from "../../../checker/drill/ks-test.ts";
import { compareDrillWithModel, predictDrillOutcome } from "../../../checker/drill/checks.ts";
import { drillFaults } from "../../../checker/drill/faults.ts";
import type { DrillFaultName } from "../../../checker/drill/faults.ts";
import { noSearchLimits } from "../../../checker/explore/explore.ts";
import {
  validateDrillTiming,
  inspectEtcdBinary,
  listDrillServerSettings,
} from "../../../checker/commands/drill.ts";
import {
  buildDrillTable,
  formatDrillReport,
  listFailedDrillChecks,
} from "../../../checker/report/drill.ts";
import { formatMarkdownTable } from "../../../traces/util/format.ts";
import { createTcpProxies } from "../../../checker/drill/proxy.ts";
import type { BrokenLinkPredicate, TcpProxies } from "../../../checker/drill/proxy.ts";
import type { EtcdServerSettings } from "../../../checker/drill/servers.ts";
import type {
  DrillReport,
  DrillPrediction,
  DrillRunMeasurements,
  DrillLogAnalysis,
} from "../../../traces/schema/drill.ts";
import { parseQuorateDocument } from "../../../traces/schema/read.ts";
import { UsageError } from "../../../checker/usage-error.ts";
import { createSeededFastCheckOptions } from "../../support/seeded.ts";
import { spawnTypeScriptSnippet, pollUntil } from "../sweep/processes.ts";

const settings: EtcdServerSettings = {
  variant: "etcd-3.4",
  heartbeatMs: 100,
  electionMs: 500,
  preVote: false,
  tickAdvance: true,
  logger: "zap",
};

const run: DrillRunMeasurements = {
  campaigns: 2,
  preCampaigns: 0,
  elections: 1,
  stepDowns: 1,
  timeToStableMs: 900,
  soloCampaigns: 1,
  wroteDuringPartition: true,
  hostOverloaded: false,
};

const logs: DrillLogAnalysis = {
  variant: "etcd-3.4",
  inferredVariant: "etcd-3.4",
  verdict: "conforming",
  raftLines: 60,
  unmatchedLines: 0,
  firstImpossibleLine: null,
  unparsed: 0,
  episodes: 1,
  episodesWithoutCause: 0,
  violatedInvariants: [],
};

/** A run without an election. */
const quietRun: DrillRunMeasurements = {
  ...run,
  campaigns: 0,
  elections: 0,
  stepDowns: 0,
  timeToStableMs: 0,
  soloCampaigns: 0,
};

/** A prediction in which recovery takes 0.8 s or 1.0 s with equal probability. */
const model: DrillPrediction = {
  scenario: "rejoin",
  odds: {
    format: "quorate-odds",
    version: 2,
    variant: "etcd-3.4",
    electionTick: 5,
    tickMs: 100,
    distribution: [
      [8, 0.5],
      [10, 0.5],
    ],
    meanTicks: 9,
    medianTicks: 8,
    p90Ticks: 10,
    p99Ticks: 10,
    expectedCampaigns: 2,
    expectedStepDowns: 1,
    truncatedProbability: 0,
  },
  maxCampaigns: "unbounded",
  minElections: 1,
  maxElections: "unbounded",
  maxStepDowns: 1,
  maxStepDownsSync: 1,
  maxTicks: "unbounded",
};

const quietModel: DrillPrediction = {
  ...model,
  odds: null,
  maxCampaigns: 0,
  maxStepDowns: 0,
  maxTicks: 0,
  minElections: 0,
  maxElections: 0,
};

const listFailedChecks = (
  runs: readonly DrillRunMeasurements[],
  expected: DrillPrediction,
  serverSettings = settings,
  analyses: readonly DrillLogAnalysis[] = [logs],
): readonly string[] =>
  compareDrillWithModel(
    { ...serverSettings, fault: "rejoin", runs, logs: analyses, model: expected },
    100,
  ).flatMap(({ description, holds }) => (holds ? [] : [description]));

test("accepts runs that the model allows", () => {
  assert.deepEqual(listFailedChecks([run, { ...run, timeToStableMs: 750 }], model), []);
  assert.deepEqual(listFailedChecks([quietRun], quietModel, { ...settings, preVote: true }), []);
});

test("reports which check failed for a run that the model does not allow", () => {
  const cases: readonly (readonly [string, Partial<DrillRunMeasurements>])[] = [
    ["the leader is replaced", { elections: 0 }],
    ["the number of step-downs is at most 1", { stepDowns: 2 }],
    ["each measured recovery time is possible in the model", { timeToStableMs: 650 }],
    ["each measured recovery time is possible in the model", { timeToStableMs: 1250 }],
  ];
  for (const [text, change] of cases) {
    assert.deepEqual(
      listFailedChecks([run, { ...run, ...change }], model),
      [text],
      JSON.stringify(change),
    );
  }
});

test("reports which check failed for nonconforming logs", () => {
  const cases: readonly (readonly [string, Partial<DrillLogAnalysis>])[] = [
    ["every Raft line conforms to the model", { verdict: "nonconforming" }],
    ["every Raft line conforms to the model", { verdict: "unknown" }],
    ["every line is parsed, and no invariant is violated", { unparsed: 1 }],
    ["every line is parsed, and no invariant is violated", { violatedInvariants: ["x"] }],
    ["quorate explain gives a complete diagnosis", { episodesWithoutCause: 1 }],
    ["the logs identify the variant", { inferredVariant: "etcd-3.4+prevote" }],
  ];
  for (const [text, change] of cases) {
    assert.deepEqual(listFailedChecks([run], model, settings, [logs, { ...logs, ...change }]), [
      text,
    ]);
  }
});

test("rejects any campaign when the model predicts none", () => {
  const campaigned = { ...quietRun, campaigns: 1, timeToStableMs: 5 };
  const result = listFailedChecks([quietRun, campaigned], quietModel, {
    ...settings,
    preVote: true,
  });
  assert.deepEqual(result, [
    "the number of election rounds is at most 0",
    "the leader is stable within 0 ticks",
  ]);
});

test("excludes a run if the isolated member campaigned twice or the host was overloaded", () => {
  const twoCampaigns = { ...run, soloCampaigns: 2, stepDowns: 2, timeToStableMs: 9000 };
  assert.deepEqual(listFailedChecks([run, twoCampaigns], model), []);
  const overloaded = { ...run, stepDowns: 2, hostOverloaded: true };
  assert.deepEqual(
    listFailedChecks([run, overloaded], model),
    [],
    "a run on an overloaded machine should be excluded",
  );
  assert.equal(
    listFailedChecks([run, twoCampaigns], model, settings, [{ ...logs, unparsed: 1 }]).length,
    1,
  );
});

/* The Kolmogorov-Smirnov test of recovery times. */

/** Creates runs from a histogram of recovery times in ticks. */
const runsOf = (counts: Readonly<Record<number, number>>): readonly DrillRunMeasurements[] =>
  Object.entries(counts).flatMap(([ticks, count]) =>
    Array.from({ length: count }, () => ({ ...run, timeToStableMs: (Number(ticks) - 0.4) * 100 })),
  );

const distributionFailure = ["the recovery times follow the model's distribution"];

test("rejects recovery times with the wrong distribution even if each one is possible", () => {
  assert.deepEqual(listFailedChecks(runsOf({ 8: 200, 10: 200 }), model), []);
  assert.deepEqual(
    listFailedChecks(runsOf({ 8: 180, 10: 220 }), model),
    [],
    "a small deviation should be accepted",
  );
  assert.deepEqual(listFailedChecks(runsOf({ 8: 140, 10: 260 }), model), distributionFailure);
  assert.deepEqual(listFailedChecks(runsOf({ 11: 400 }), model), distributionFailure);
  assert.deepEqual(
    listFailedChecks(runsOf({ 10: 20 }), model),
    [],
    "the distribution check should be skipped with only 20 runs",
  );
  const overloaded = runsOf({ 8: 60 }).map((sample) => ({ ...sample, hostOverloaded: true }));
  assert.deepEqual(
    listFailedChecks([...runsOf({ 10: 400 }), ...overloaded], model),
    [],
    "the distribution check should be skipped if many runs were excluded",
  );
});

test("the recovery times recorded on real servers follow the model's distribution", () => {
  const file = new URL("../../golden/rejoins.json", import.meta.url);
  const { heartbeatMs, rejoins, ticks } = JSON.parse(readFileSync(file, "utf8")) as RecordedRejoins;
  const odds = computeRecoveryTimeOdds(
    buildModelSetup("etcd-3.1.4", { electionTick: 5, tickMs: heartbeatMs }),
  );
  const runs = Object.entries(ticks).flatMap(([bucket, count]) =>
    Array.from({ length: count }, () => ({ ...run, timeToStableMs: Number(bucket) * heartbeatMs })),
  );
  assert.equal(runs.length, rejoins);
  assert.ok(passesKsTest(runKsTest(runs, odds)));
  const slower = runs.map((sample) => ({
    ...sample,
    timeToStableMs: sample.timeToStableMs + heartbeatMs,
  }));
  assert.ok(!passesKsTest(runKsTest(slower, odds)), "a shift of one tick should be detected");
});

interface RecordedRejoins {
  readonly heartbeatMs: number;
  readonly rejoins: number;
  readonly ticks: Readonly<Record<string, number>>;
}

test("the Kolmogorov-Smirnov test rarely rejects samples from the model's own distribution", (context) => {
  const { odds } = model;
  assert.ok(odds !== null);
  const samples = fc.sample(
    fc.array(fc.boolean(), { minLength: 50, maxLength: 50 }),
    createSeededFastCheckOptions(context, 1000),
  );
  const failed = samples.filter((isShort) => {
    const short = isShort.filter(Boolean).length;
    return !passesKsTest(runKsTest(runsOf({ 8: short, 10: 50 - short }), odds));
  });
  assert.ok(failed.length <= 20, `${failed.length} of 1000`);
});

test("predicts the outcome of each fault", async () => {
  const silent = createSilentSearchContext(noSearchLimits);
  const predictBounds = async (fault: DrillFaultName, preVote: boolean) => {
    const variant = preVote ? "etcd-3.4+prevote" : "etcd-3.4";
    const result = await predictDrillOutcome(
      drillFaults[fault],
      { ...settings, variant, preVote },
      silent,
    );
    return [result.minElections, result.maxElections, result.maxCampaigns];
  };
  assert.deepEqual(
    await predictBounds("link", false),
    [0, 0, "unbounded"],
    "the follower should campaign forever without deposing the leader",
  );
  assert.deepEqual(await predictBounds("flapping", true), [0, 0, 0]);
  assert.deepEqual(await predictBounds("short-pause", false), [0, 0, 0]);
});

const drill: DrillReport = {
  format: "quorate-drill",
  version: 2,
  etcd: "3.4.23",
  heartbeatMs: 100,
  electionMs: 500,
  relayReason: null,
  rows: [
    {
      fault: "rejoin",
      variant: "etcd-3.4",
      preVote: false,
      tickAdvance: true,
      logger: "zap",
      runs: [run, { ...run, soloCampaigns: 2 }],
      logs: [{ ...logs, raftLines: 120 }],
      model,
      checks: [{ description: "example check", holds: false }],
    },
  ],
  assumptions: ["none"],
};

test("validates a report against its schema", () => {
  assert.ok(parseQuorateDocument("quorate-drill", JSON.stringify(drill)).ok);
  const wrongType = parseQuorateDocument("quorate-drill", JSON.stringify({ ...drill, etcd: 3 }));
  assert.ok(!wrongType.ok && wrongType.error.includes("etcd"));
  const missingFields = parseQuorateDocument(
    "quorate-drill",
    JSON.stringify({ ...drill, rows: [{ ...drill.rows[0], runs: [{}] }] }),
  );
  assert.ok(!missingFields.ok && missingFields.error.includes("rows"));
});

test("prints one row per configuration and lists the failed checks", () => {
  const [, , row = ""] = formatMarkdownTable(buildDrillTable(drill.rows)).split("\n");
  assert.equal(
    row,
    "| rejoin | etcd-3.4 | 1 of 2 | 2 of 2 (always) | 2.0 (2.0) | 1.0 (at most 1) | 0.9 (0.9) |",
  );
  assert.deepEqual(listFailedDrillChecks(drill), ["rejoin, etcd-3.4: check failed: example check"]);
});

test("prints the distribution of recovery times and whether it differs significantly from the model", () => {
  const [row] = drill.rows;
  assert.ok(row !== undefined);
  const textOf = (runs: readonly DrillRunMeasurements[]): string =>
    formatDrillReport({ ...drill, rows: [{ ...row, runs, checks: [] }] });
  const agreement = textOf(runsOf({ 8: 104, 10: 96 }));
  assert.match(agreement, /within 0\.8 s +52 % +50 %/);
  assert.match(agreement, /^The servers agree with the model in 200 runs\.\n/);
  assert.match(agreement, /so the difference is not significant/);
  assert.match(textOf(runsOf({ 8: 20, 10: 180 })), /so the difference is significant/);
  assert.match(textOf([run]), /^The servers agree with the model in 1 run\.\n/);
  const other = textOf([{ ...run, soloCampaigns: 2 }]);
  assert.match(
    other,
    /^None of the runs could be compared[^]*1 run could not be compared, because the member rejoined/,
  );
});

/* Option validation. */

test("rejects invalid timing before starting a server", () => {
  validateDrillTiming(100, 500);
  assert.throws(() => validateDrillTiming(100, 400), /at least 5 times/);
  assert.throws(() => validateDrillTiming(3000, 60_000), /at most 50000/);
  assert.throws(() => validateDrillTiming(10, 500), /at most 20 heartbeat intervals/);
});

/** Creates a fake executable with the given version output. */
function createFakeEtcd(context: TestContext, text: string): string {
  const directory = mkdtempSync(join(tmpdir(), "quorate-"));
  context.after(() => rmSync(directory, { recursive: true }));
  const path = join(directory, "etcd");
  writeFileSync(path, `#!/bin/sh\necho '${text}'\n`);
  chmodSync(path, 0o755);
  return path;
}

test("rejects an executable that is missing, not etcd, or too old", (context) => {
  const assertRejected = (path: string, expected: RegExp): void => {
    assert.throws(
      () => inspectEtcdBinary(path),
      (error: unknown) => {
        assert.ok(error instanceof UsageError);
        assert.match(error.message, expected);
        assert.doesNotMatch(error.message, /\n/);
        return true;
      },
    );
  };
  assertRejected("/no/such/etcd", /cannot run etcd: .*not found.*with --etcd/);
  assertRejected(createFakeEtcd(context, "hello"), /not an etcd executable/);
  assertRejected(
    createFakeEtcd(context, "etcd Version: 2.3.8"),
    /version 2\.3\.8; .* 3\.1 or later/,
  );
  const path = createFakeEtcd(context, "etcd Version: 3.5.16");
  assert.deepEqual(inspectEtcdBinary(relative(".", path)), { path, version: "3.5.16" });
});

test("maps each version to its variants and rejects unsupported options", () => {
  const options = {
    heartbeatMs: 100,
    electionMs: 500,
    preVote: "both",
    tickAdvance: "both",
    logger: "zap",
    clients: false,
  } as const;
  const variantsFor = (
    version: string,
    overrides: Partial<Parameters<typeof listDrillServerSettings>[0]> = {},
  ) =>
    listDrillServerSettings(
      { ...options, ...overrides },
      { path: "etcd", version },
      drillFaults.rejoin,
    ).map(({ variant }) => variant);
  assert.deepEqual(variantsFor("3.1.12"), ["etcd-3.1.4"]);
  assert.deepEqual(variantsFor("3.2.26"), ["etcd-3.1.4+late-tick-advance"]);
  assert.deepEqual(variantsFor("3.5.9", { tickAdvance: "on" }), [
    "etcd-3.5+no-prevote",
    "etcd-3.5",
  ]);
  assert.equal(variantsFor("3.4.23").length, 4);
  assert.throws(
    () => variantsFor("3.1.12", { preVote: "on" }),
    /--pre-vote on: etcd 3\.1\.12 does not support/,
  );
  assert.throws(
    () => variantsFor("3.3.15", { tickAdvance: "off" }),
    /--tick-advance off: .*requires 3\.4/,
  );
  assert.throws(() => variantsFor("3.5.9", { logger: "capnslog" }), /supports only zap/);
});

/* The TCP proxies. */

interface FakeCluster {
  readonly proxies: TcpProxies;
  /** The port through which each member is reached. */
  readonly ports: Readonly<Record<string, number>>;
}

/** Starts fake members that respond with their own name. */
async function startFakeMembers(
  context: TestContext,
  names: readonly string[],
): Promise<FakeCluster> {
  const directory = mkdtempSync(join(tmpdir(), "quorate-"));
  const proxies = createTcpProxies();
  const ports: Record<string, number> = {};
  const servers: Server[] = [];
  for (const name of names) {
    const server = createServer((_, response) => response.end(name));
    servers.push(server);
    await new Promise<void>((resolve) => server.listen(join(directory, name), resolve));
    ports[name] = await proxies.listen(name, join(directory, name));
  }
  context.after(() => {
    proxies.close();
    for (const server of servers) server.close();
    rmSync(directory, { recursive: true });
  });
  return { proxies, ports };
}

/** Isolates the member "one", whose ID is 1. */
const isolateMemberOne: BrokenLinkPredicate = (from, to) =>
  from === null || from === "1" || to === "one";

/** Sends a request as member `from`. Returns the response, or null on failure. */
const sendRequest = (port: number | undefined, from: string | null): Promise<string | null> =>
  new Promise((resolve) => {
    const headers = from === null ? {} : { "X-Server-From": from };
    const call = request({ host: "127.0.0.1", port, headers, agent: false }, (response) => {
      response.on("data", (data) => resolve(String(data)));
    });
    call.on("error", () => resolve(null));
    call.end();
  });

test("isolates a member in both directions until the partition heals", async (context) => {
  const { proxies, ports } = await startFakeMembers(context, ["one", "two"]);
  assert.equal(await sendRequest(ports["two"], "1"), "two");
  proxies.breakLinks(isolateMemberOne);
  assert.equal(await sendRequest(ports["two"], "1"), null, "from the isolated member");
  assert.equal(await sendRequest(ports["one"], "2"), null, "to the isolated member");
  assert.equal(await sendRequest(ports["two"], null), null, "from an anonymous caller");
  assert.equal(await sendRequest(ports["two"], "3"), "two", "between other members");
  proxies.heal();
  assert.equal(await sendRequest(ports["two"], "1"), "two");
  assert.equal(await sendRequest(ports["one"], "2"), "one");
  assert.equal(await sendRequest(ports["one"], null), "one");
});

/**
 * Opens a persistent connection. The returned function sends a request over it and resolves to the
 * response, or to null if the connection is closed.
 */
function openConnection(port: number | undefined): (from: string | null) => Promise<string | null> {
  const socket = connect(port ?? 0, "127.0.0.1");
  socket.on("error", () => undefined);
  return (from) =>
    new Promise((resolve) => {
      if (socket.destroyed) return resolve(null);
      socket.once("data", (data) => resolve(String(data).split("\r\n\r\n").at(1) ?? ""));
      socket.once("close", () => resolve(null));
      const text = from === null ? "" : `X-Server-From: ${from}\r\n`;
      socket.write(`GET / HTTP/1.1\r\nHost: x\r\n${text}\r\n`);
    });
}

test("closes only the connections of a broken link", async (context) => {
  const { proxies, ports } = await startFakeMembers(context, ["one", "two"]);
  const [cut, other] = [openConnection(ports["two"]), openConnection(ports["two"])];
  assert.deepEqual([await cut("1"), await other("3")], ["two", "two"]);
  proxies.breakLinks(isolateMemberOne);
  assert.deepEqual([await cut("1"), await other("3")], [null, "two"]);
});

test("closes an open connection when a request identifies its sender as partitioned", async (context) => {
  const { proxies, ports } = await startFakeMembers(context, ["two"]);
  proxies.breakLinks((from) => from === "1");
  const send = openConnection(ports["two"]);
  assert.deepEqual([await send(null), await send("1")], ["two", null]);
});

/* Cleanup. */

/**
 * Starts a child process that spawns a fake server. Once the server is running, kills the child
 * process and returns the server's PID.
 */
async function killDrillWithServer(directory: string): Promise<number> {
  const script = `
    import { createSelfCleaningDirectory, spawnServerWithWatchdog } from "./checker/drill/servers.ts";
    createSelfCleaningDirectory(${JSON.stringify(directory)});
    spawnServerWithWatchdog(["/bin/sh", "-c", "echo $$; exec sleep 60"], ${JSON.stringify(directory)}, console.log);
  `;
  const drill = await spawnTypeScriptSnippet(script);
  const [output] = (await once(drill.stdout, "data")) as [Buffer];
  drill.kill("SIGKILL");
  return Number(output.toString());
}

const isRunning = (pid: number): boolean => {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
};

test("stops the servers and removes the directory when the drill is killed", async () => {
  const directory = mkdtempSync(join(tmpdir(), "quorate-drill-"));
  const pid = await killDrillWithServer(directory);
  await pollUntil("the server to exit", 10, () => !isRunning(pid));
  await pollUntil("the directory to be removed", 10, () => !existsSync(directory));
});
