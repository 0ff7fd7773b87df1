/**
 * Compares the explorer with Spin on REJOIN-T, a small model of etcd's elections whose exact
 * state counts are known from TLC, Rumur and Spin. `npm run bench` runs this file;
 * `npx tsx test/tools/bench/spin.ts "2 3 1 3"` selects other parameters.
 */

import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";

import { Limits } from "#checker/core/explore/limits.ts";
import { exploreStateSpace } from "#checker/core/explore/explore.ts";
import type { InvariantProperty } from "#model/system/transition-system.ts";
import {
  parseElectionBenchmarkBounds,
  electionBenchmarkReferenceCounts,
  electionBenchmarkNames,
  type ElectionBenchmarkName,
} from "#test/checker/core/explore/toys/rejoin-t-counts.ts";
import { createElectionBenchmarkSystem } from "#test/checker/core/explore/toys/rejoin-t.ts";
import { formatUsage, usageReporter } from "./usage.ts";

interface Counts {
  readonly states: number;
  readonly transitions: number;
}

interface Measurement extends Counts {
  /** The CPU time and peak memory of the whole process. */
  readonly usage: string;
}

/**
 * The invariant that the Spin model checks in every state. quorate checks it too, so that both do
 * the same work.
 */
const oneLeaderPerTerm: InvariantProperty<
  { readonly role: string; readonly term: number },
  unknown
> = {
  name: "ElectionSafety",
  description: "At most one leader is elected in a given term.",
  source: "Raft §5.2, Figure 3",
  checkState: ({ localStates }) => {
    const terms = localStates.flatMap(({ role, term }) => (role === "leader" ? [term] : []));
    return new Set(terms).size < terms.length ? "two leaders in the same term" : null;
  },
  checkTransition: null,
  relevant: ({ localStates }) => localStates.some(({ role }) => role === "leader"),
};

async function exploreInProcess(parameters: ElectionBenchmarkName): Promise<Counts> {
  const { states, transitions } = await exploreStateSpace(
    createElectionBenchmarkSystem(parseElectionBenchmarkBounds(parameters)),
    {
      properties: [oneLeaderPerTerm],
      limits: new Limits(),
      keepsGraph: false,
      exploresAll: true,
    },
  );
  return { states, transitions };
}

/** Measures the explorer of a checkout, in a process of its own. */
function measureQuorate(parameters: ElectionBenchmarkName, checkout: string): Measurement {
  const preload = ["--import", usageReporter, "--import", "tsx"];
  const args = [...preload, "test/tools/bench/spin.ts", parameters, "--in-process"];
  const { stdout, output } = runProgram(process.execPath, args, checkout);
  return { ...(JSON.parse(stdout) as Counts), usage: formatUsage(output[3]!) };
}

function runProgram(program: string, args: readonly string[], cwd: string) {
  const result = spawnSync(program, args, {
    cwd,
    encoding: "utf8",
    stdio: ["ignore", "pipe", "pipe", "pipe"],
  });
  const { status, error, stdout, stderr } = result;
  if (status !== 0)
    throw new Error(`${program} ${args.join(" ")}: ${error?.message ?? stdout + stderr}`);
  return result;
}

/**
 * Builds Spin's fastest exact verifier: a depth-first search with the transitions in embedded C.
 */
function buildSpin(parameters: ElectionBenchmarkName, directory: string): void {
  cpSync(fileURLToPath(new URL("./peers/", import.meta.url)), directory, { recursive: true });
  const { electionTick, maxTerm, capacity, maxInFlight } = parseElectionBenchmarkBounds(parameters);
  const model = [
    `-DET=${electionTick}`,
    `-DTMAX=${maxTerm}`,
    `-DCAP=${capacity}`,
    `-DKMAX=${maxInFlight}`,
  ];
  runProgram("spin", [...model, "-a", "rejoin-t.pml"], directory);
  const exact = ["-O3", "-march=native", "-DNOREDUCE", "-DSAFETY", "-DNOFAIR"];
  runProgram("gcc", [...exact, ...model, "-w", "-o", "pan", "pan.c"], directory);
}

/**
 * Runs Spin's verifier. The returned counts exclude the state and the two transitions that Spin's
 * initialization adds.
 */
function measureSpin(parameters: ElectionBenchmarkName, directory: string): Measurement {
  const tableBits = Math.ceil(Math.log2(electionBenchmarkReferenceCounts[parameters].states)) + 1;
  const { stdout, stderr } = runProgram(
    "bash",
    ["-c", `time -p ./pan -E -m100000 -w${tableBits}`],
    directory,
  );
  const read = (text: string, pattern: RegExp): number => Number(pattern.exec(text)?.[1] ?? NaN);
  const seconds = read(stderr, /user (\S+)/) + read(stderr, /sys (\S+)/);
  const megabytes = read(stdout, /(\S+)\s+total actual memory usage/);
  return {
    states: read(stdout, /(\d+) states, stored/) - 1,
    transitions: read(stdout, /(\d+) transitions/) - 2,
    usage: `${seconds.toFixed(1)} s, ${Math.round(megabytes)} MB`,
  };
}

function compare(parameters: ElectionBenchmarkName, baseline: string | undefined): void {
  const { states, transitions } = electionBenchmarkReferenceCounts[parameters];
  const print = (name: string, run: Measurement): void => {
    if (run.states !== states || run.transitions !== transitions)
      throw new Error(`${name} reported unexpected counts: ${JSON.stringify(run)}`);
    console.log(`  ${name}: ${run.usage}`);
  };
  console.log(`REJOIN-T: ${states} states, ${transitions} transitions`);
  const root = fileURLToPath(new URL("../../..", import.meta.url));
  print("this checkout", measureQuorate(parameters, root));
  if (baseline !== undefined) print("baseline", measureQuorate(parameters, baseline));

  const missing = ["spin", "gcc"].filter(
    (name) => spawnSync("sh", ["-c", `command -v ${name}`]).status !== 0,
  );
  if (missing.length > 0) {
    console.log(`Not compared with Spin: install ${missing.join(" and ")}.`);
    return;
  }
  const directory = mkdtempSync(join(tmpdir(), "quorate-bench-"));
  try {
    buildSpin(parameters, directory);
    print("Spin", measureSpin(parameters, directory));
  } finally {
    rmSync(directory, { recursive: true });
  }
}

const {
  values,
  positionals: [requested = "2 3 1 6"],
} = parseArgs({
  allowPositionals: true,
  options: { baseline: { type: "string" }, "in-process": { type: "boolean" } },
});
const parameters = electionBenchmarkNames.find((name) => name === requested);
if (parameters === undefined)
  throw new Error(
    `unknown parameters "${requested}"; expected one of: ${electionBenchmarkNames.join("; ")}`,
  );
if (values["in-process"] === true) console.log(JSON.stringify(await exploreInProcess(parameters)));
else compare(parameters, values.baseline);
