/**
 * Defines the fuzz targets. Each pairs an input generator with the command that reads the input.
 */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";

import * as fc from "fast-check";
import { xoroshiro128plus } from "pure-rand/generator/xoroshiro128plus";

import { createCheckRequest } from "#checker/model-check/check/check-request.ts";
import { formatJunitReport } from "#checker/model-check/check/report/junit.ts";
import { runIncident } from "#checker/cli/commands/incident-run.ts";
import { runReplayCommand } from "#checker/cli/commands/replay.ts";
import { readTraceFile } from "#checker/cli/commands/trace-input.ts";
import { validateFiles } from "#checker/cli/commands/validate-run.ts";
import { exitCodes } from "#checker/cli/exit-codes.ts";
import { formatCheckOutput } from "#checker/cli/output/check-output.ts";
import { traceExporters, verifyAndExportTrace } from "#checker/library/export-trace.ts";
import { readScenarioFile } from "#checker/model-check/options/scenario-files.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { readVariantFile } from "#checker/model-check/options/variant-files.ts";
import type { SeededRandom } from "#test/support/random-walks.ts";
import { escapeControlCharacters } from "#traces/util/escape.ts";
import { mutateBytes, mutateJson, pickRandomElement, injectionStrings } from "./mutate.ts";
import { findCliOutcomeProblem, captureCommandOutcome } from "./oracle.ts";
import * as seeds from "./seeds.ts";

/**
 * Writes an input to `directory` and runs a command on it. Returns a description of the failure, or
 * null if the command behaved correctly.
 */
type FuzzTarget = (random: SeededRandom, directory: string) => Promise<string | null>;

export const fuzzTargets = {
  log: (random: SeededRandom, directory: string) =>
    fuzzIncident(
      writeInput(directory, "mn-0.log", mutateBytes(pickSeedLog(random), random)),
      random,
    ),
  "generated log": (random: SeededRandom, directory: string) =>
    fuzzIncident(writeInput(directory, "mn-0.log", generateLog(random)), random),
  "compressed log": (random: SeededRandom, directory: string) =>
    fuzzIncident(writeInput(directory, "mn-0.log.gz", generateGzipLog(random)), random),
  "validated log": (random: SeededRandom, directory: string) =>
    fuzzValidate(
      writeInput(directory, "mn-0.log", mutateBytes(pickSeedLog(random), random)),
      random,
    ),
  trace: (random: SeededRandom, directory: string) =>
    fuzzTrace(
      writeInput(
        directory,
        "a.trace.json",
        mutateDocument(pickRandomElement(random, seeds.fuzzSeedTraces), random),
      ),
      random,
    ),
  variant: (random: SeededRandom, directory: string) =>
    fuzzVariantFile(writeInput(directory, "a.json", mutateDocument(seeds.fuzzSeedVariant, random))),
  scenario: (random: SeededRandom, directory: string) =>
    fuzzScenarioFile(
      writeInput(directory, "a.json", mutateDocument(seeds.fuzzSeedScenario, random)),
    ),
  report: (random: SeededRandom) => fuzzReport(random),
} as const satisfies Readonly<Record<string, FuzzTarget>>;

export type FuzzTargetName = keyof typeof fuzzTargets;

function writeInput(directory: string, name: string, content: Buffer | string): string {
  const path = join(directory, name);
  writeFileSync(path, content);
  return path;
}

const pickSeedLog = (random: SeededRandom): Buffer =>
  Buffer.from(pickRandomElement(random, seeds.fuzzSeedLogs));

/** Generates log lines in etcd's formats, with extreme or malicious field values. */
function generateLog(random: SeededRandom): string {
  const generator = new fc.Random(xoroshiro128plus(random.below(2 ** 31)));
  return logLines.generate(generator, undefined).value.join("\n");
}

const word = fc.oneof(
  fc.constantFrom(...injectionStrings),
  fc.string({ unit: "binary", maxLength: 30 }),
);
const number = fc.oneof(
  fc.nat(9),
  fc.maxSafeNat().map(String),
  fc.constantFrom("9".repeat(400), "-1", "0x1", ""),
);
const hex = fc.oneof(
  fc.constantFrom("8296553e8d2c027d", "4bc7141c11bf71da", "0", "f".repeat(16), "f".repeat(17)),
  word,
);
const raftMessage = fc.oneof(
  fc
    .tuple(hex, fc.constantFrom("follower", "candidate", "leader", "pre-candidate"), number)
    .map(([node, role, term]) => `${node} became ${role} at term ${term}`),
  fc
    .tuple(hex, hex, number)
    .map(([node, lead, term]) => `raft.node: ${node} elected leader ${lead} at term ${term}`),
  fc
    .tuple(hex, hex, number)
    .map(
      ([node, from, term]) =>
        `${node} [logterm: ${term}, index: ${term}, vote: 0] cast MsgVote for ${from} [logterm: ${term}, index: 1] at term ${term}`,
    ),
  fc
    .tuple(hex, number)
    .map(
      ([node, commit]) =>
        `newRaft ${node} [peers: [${node},${node}], term: ${commit}, commit: ${commit}, applied: 0, lastindex: ${commit}, lastterm: 1]`,
    ),
  word,
);
const timestamp = fc.oneof(
  fc.constantFrom("2024-01-01T00:00:00Z", "1.5", "9999999999999", "2024-13-45T99:99:99Z"),
  word,
);
const object = fc
  .record(
    {
      level: word,
      ts: fc.oneof(timestamp, fc.double()),
      caller: word,
      logger: word,
      msg: raftMessage,
      log: raftMessage,
      MESSAGE: raftMessage,
      args: fc.array(word),
      "election-timeout": word,
      name: word,
      "local-member-id": hex,
      "local-member-attributes": word,
    },
    { requiredKeys: [] },
  )
  .map((fields) => JSON.stringify(fields));
const line = fc.oneof(
  raftMessage,
  object,
  fc.tuple(timestamp, raftMessage).map(([time, text]) => `${time} I | raft: ${text}`),
  fc
    .tuple(raftMessage, timestamp)
    .map(
      ([text, time]) =>
        `{"level":"info","ts":${JSON.stringify(time)},"logger":"raft","msg":${JSON.stringify(text)}}`,
    ),
  fc.tuple(word, raftMessage).map(([host, text]) => `Mar 13 05:51:08 ${host} etcd[813]: ${text}`),
  fc.json(),
);
const logLines = fc.array(line, { minLength: 1, maxLength: 30 });

function generateGzipLog(random: SeededRandom): Buffer {
  const zipped = gzipSync(mutateBytes(pickSeedLog(random), random), { level: 1 });
  return random.below(2) === 0 ? zipped : mutateBytes(zipped, random);
}

const mutateDocument = (text: string, random: SeededRandom): Buffer | string =>
  random.below(3) === 0 ? mutateBytes(Buffer.from(text), random) : mutateJson(text, random);

async function fuzzIncident(path: string, random: SeededRandom): Promise<string | null> {
  const format = pickRandomElement(random, ["text", "text", "json"] as const);
  const options = { format, member: [], out: false, quiet: true, maxSeconds: 0.02 } as const;
  const outcome = await captureCommandOutcome((out) =>
    runIncident([path], options, { out, err: out, note: out }),
  );
  return findCliOutcomeProblem(outcome, [0, 1, 3], format === "text" ? "terminal" : "json");
}

async function fuzzValidate(path: string, random: SeededRandom): Promise<string | null> {
  const format = pickRandomElement(random, ["text", "json"] as const);
  const options = {
    member: [],
    format,
    quiet: true,
    maxSeconds: 0.05,
  };
  const outcome = await captureCommandOutcome((out) => validateFiles([path], options, out));
  return findCliOutcomeProblem(outcome, [0, 1, 3], format === "text" ? "terminal" : "json");
}

async function fuzzTrace(path: string, random: SeededRandom): Promise<string | null> {
  const exporter = traceExporters[random.below(traceExporters.length + 1)];
  if (exporter === undefined) {
    return findCliOutcomeProblem(
      await captureCommandOutcome((out) => exitCodes[runReplayCommand(path, out)]),
      [0, 1],
      "terminal",
    );
  }
  const { name: to } = exporter;
  const format = to === "html" ? "html" : "file";
  return findCliOutcomeProblem(
    await captureCommandOutcome(async (out) =>
      out(await verifyAndExportTrace(readTraceFile(path), to, path)),
    ),
    [0],
    format,
  );
}

const fuzzVariantFile = async (path: string): Promise<string | null> =>
  findCliOutcomeProblem(
    await captureCommandOutcome((out) => out(`read ${readVariantFile(path).name}`)),
    [0],
    "terminal",
  );

const fuzzScenarioFile = async (path: string): Promise<string | null> =>
  findCliOutcomeProblem(
    await captureCommandOutcome((out) => out(`read ${readScenarioFile(path).name}`)),
    [0],
    "terminal",
  );

/**
 * Checks that every report format escapes untrusted text, which can come from user properties and
 * file names.
 */
async function fuzzReport(random: SeededRandom): Promise<string | null> {
  const text = (): string =>
    pickRandomElement(random, injectionStrings) + pickRandomElement(random, injectionStrings);
  const search = { kind: "scenario", id: text(), where: text() } as const;
  const result = {
    search,
    property: text(),
    verdict: "unknown",
    reason: text(),
    notes: [text()],
    bounds: { scenario: text() },
  } as const;
  const request = { ...createCheckRequest(resolveVariant("etcd-3.6")), label: text() };
  const rows = [{ request, results: [result], advisoryResults: [] }];

  const xml = findCliOutcomeProblem(
    { exit: 0, out: escapeControlCharacters(formatJunitReport(rows)), error: "" },
    [0],
    "xml",
  );
  const plain = {
    exit: 0,
    out: escapeControlCharacters(formatCheckOutput(rows, { elapsedMs: 0, verbose: true })),
    error: "",
  };
  return xml ?? findCliOutcomeProblem(plain, [0], "terminal");
}
