/**
 * Compares the explorer with Spin on REJOIN-T, a small model of etcd's elections whose exact
 * state counts are known from TLC, Rumur and Spin. `npm run bench` runs this file;
 * `npx tsx test/bench/spin.ts "2 3 1 3"` selects other parameters.
 */

import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import { exploreStateSpace, noSearchLimits } from "../../checker/explore/explore.ts";
import type { InvariantProperty } from "../../checker/explore/system.ts";
import {
  parseElectionBenchmarkBounds,
  electionBenchmarkReferenceCounts,
  electionBenchmarkNames,
} from "../checker/explore/toys/rejoin-t-counts.ts";
import type { ElectionBenchmarkName } from "../checker/explore/toys/rejoin-t-counts.ts";
import { createElectionBenchmarkSystem } from "../checker/explore/toys/rejoin-t.ts";

interface Measurement {
  readonly states: number;
  readonly transitions: number;
  readonly cpuSeconds: number;
  readonly bytesPerState: number;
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

async function measureInProcess(parameters: ElectionBenchmarkName): Promise<Measurement> {
  const before = process.cpuUsage();
  const { states, transitions, bytes } = await exploreStateSpace(
    createElectionBenchmarkSystem(parseElectionBenchmarkBounds(parameters)),
    {
      properties: [oneLeaderPerTerm],
      limits: noSearchLimits,
      keepsGraph: false,
      exploresAll: true,
      nowMs: () => performance.now(),
      isInterrupted: () => false,
      onProgress: () => undefined,
    },
  );
  const { user, system } = process.cpuUsage(before);
  return { states, transitions, cpuSeconds: (user + system) / 1e6, bytesPerState: bytes / states };
}

/** Measures quorate in a new process, so that it does not benefit from earlier JIT compilation. */
function measureQuorate(parameters: ElectionBenchmarkName): Measurement {
  const command = ["--import", "tsx", fileURLToPath(import.meta.url), parameters, "--in-process"];
  return JSON.parse(runProgram(process.execPath, command, process.cwd()).stdout) as Measurement;
}

function runProgram(
  program: string,
  args: readonly string[],
  cwd: string,
): { stdout: string; stderr: string } {
  const { status, error, stdout, stderr } = spawnSync(program, args, { cwd, encoding: "utf8" });
  if (status !== 0)
    throw new Error(`${program} ${args.join(" ")}: ${error?.message ?? stdout + stderr}`);
  return { stdout, stderr };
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
  const states = read(stdout, /(\d+) states, stored/) - 1;
  return {
    states,
    transitions: read(stdout, /(\d+) transitions/) - 2,
    cpuSeconds: read(stderr, /user (\S+)/) + read(stderr, /sys (\S+)/),
    bytesPerState: (read(stdout, /(\S+)\s+total actual memory usage/) * 2 ** 20) / states,
  };
}

function compare(parameters: ElectionBenchmarkName): void {
  const directory = mkdtempSync(join(tmpdir(), "quorate-bench-"));
  try {
    buildSpin(parameters, directory);
    const { states, transitions } = electionBenchmarkReferenceCounts[parameters];
    const runs = { quorate: measureQuorate(parameters), Spin: measureSpin(parameters, directory) };
    console.log(`REJOIN-T: ${states} states, ${transitions} transitions`);
    for (const [name, run] of Object.entries(runs)) {
      if (run.states !== states || run.transitions !== transitions)
        throw new Error(`${name} reported unexpected counts: ${JSON.stringify(run)}`);
      console.log(
        `  ${name}: ${run.cpuSeconds.toFixed(1)} CPU s, ${run.bytesPerState.toFixed(0)} bytes per state`,
      );
    }
  } finally {
    rmSync(directory, { recursive: true });
  }
}

const requested = process.argv[2] ?? "2 3 1 6";
const parameters = electionBenchmarkNames.find((name) => name === requested);
if (parameters === undefined)
  throw new Error(
    `unknown parameters "${requested}"; expected one of: ${electionBenchmarkNames.join("; ")}`,
  );
if (process.argv.includes("--in-process"))
  console.log(JSON.stringify(await measureInProcess(parameters)));
else compare(parameters);
