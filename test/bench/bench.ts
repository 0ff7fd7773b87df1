/**
 * The search beside Spin on REJOIN-T, a model on whose counts four checkers agree: `npm run bench`, or
 * `npm run bench -- "2 3 1 3"`. Both run in turn, as the machine may be busy: compare ratios.
 */

import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import { explore, noLimits } from "../../checker/explore/explore.ts";
import type { Property } from "../../checker/explore/system.ts";
import { boundsOf, knownCounts, knownParameters } from "../checker/searches/toys/rejoin-t-counts.ts";
import type { Parameters } from "../checker/searches/toys/rejoin-t-counts.ts";
import { rejoinT } from "../checker/searches/toys/rejoin-t.ts";

const runs = 3;

interface Run {
  readonly states: number;
  readonly transitions: number;
  readonly cpuSeconds: number;
  readonly bytesPerState: number;
}

/** Spin's model checks it in every state, so ours has the same to do. */
const oneLeaderPerTerm: Property<{ readonly role: string; readonly term: number }, unknown> = {
  name: "ElectionSafety",
  description: "At most one node leads in any one term.",
  source: "Raft §5.2, Figure 3",
  checkState: ({ parts }) => {
    const terms = parts.flatMap(({ role, term }) => (role === "leader" ? [term] : []));
    return new Set(terms).size < terms.length ? "two leaders of one term" : null;
  },
  checkTransition: null,
  relevant: ({ parts }) => parts.some(({ role }) => role === "leader"),
};

async function ourRun(parameters: Parameters): Promise<Run> {
  const before = process.cpuUsage();
  const { states, transitions, bytes } = await explore(rejoinT(boundsOf(parameters)), {
    properties: [oneLeaderPerTerm],
    limits: noLimits,
    keepsGraph: false,
    exploresAll: true,
    nowMs: () => performance.now(),
    isInterrupted: () => false,
    onProgress: () => undefined,
  });
  const { user, system } = process.cpuUsage(before);
  return { states, transitions, cpuSeconds: (user + system) / 1e6, bytesPerState: bytes / states };
}

/** In a process of its own, which has compiled nothing yet. */
function ours(parameters: Parameters): Run {
  const command = ["--import", "tsx", fileURLToPath(import.meta.url), parameters, "--one"];
  return JSON.parse(ran(process.execPath, command, process.cwd()).stdout) as Run;
}

function ran(
  program: string,
  args: readonly string[],
  cwd: string,
): { stdout: string; stderr: string } {
  const { status, error, stdout, stderr } = spawnSync(program, args, { cwd, encoding: "utf8" });
  if (status !== 0)
    throw new Error(`${program} ${args.join(" ")}: ${error?.message ?? stdout + stderr}`);
  return { stdout, stderr };
}

/** Exact, depth first, its steps in embedded C: Spin at its fastest. */
function buildSpin(parameters: Parameters, folder: string): void {
  cpSync(fileURLToPath(new URL("./peers/", import.meta.url)), folder, { recursive: true });
  const { electionTick, termMax, capacity, inFlightMax } = boundsOf(parameters);
  const model = [
    `-DET=${electionTick}`,
    `-DTMAX=${termMax}`,
    `-DCAP=${capacity}`,
    `-DKMAX=${inFlightMax}`,
  ];
  ran("spin", [...model, "-a", "rejoin-t.pml"], folder);
  const exact = ["-O3", "-march=native", "-DNOREDUCE", "-DSAFETY", "-DNOFAIR"];
  ran("gcc", [...exact, ...model, "-w", "-o", "pan", "pan.c"], folder);
}

/** Its own start counts as one state and two transitions. */
function spin(parameters: Parameters, folder: string): Run {
  const tableBits = Math.ceil(Math.log2(knownCounts[parameters].states)) + 1;
  const { stdout, stderr } = ran(
    "bash",
    ["-c", `time -p ./pan -E -m100000 -w${tableBits}`],
    folder,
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

function compare(parameters: Parameters): void {
  const folder = mkdtempSync(join(tmpdir(), "quorate-bench-"));
  try {
    buildSpin(parameters, folder);
    const { states, transitions } = knownCounts[parameters];
    const ratios: number[] = [];
    for (let run = 1; run <= runs; run += 1) {
      const both = [ours(parameters), spin(parameters, folder)] as const;
      for (const one of both) {
        if (one.states === states && one.transitions === transitions) continue;
        throw new Error(`other counts than are known: ${JSON.stringify(one)}`);
      }
      ratios.push(both[1].cpuSeconds / both[0].cpuSeconds);
      const [own, spins] = both.map(
        ({ cpuSeconds, bytesPerState }) =>
          `${cpuSeconds.toFixed(2)} s, ${bytesPerState.toFixed(1)} bytes a state`,
      );
      console.log(`quorate ${own}; Spin ${spins}`);
    }
    const median = ratios.toSorted((one, other) => one - other)[Math.floor(runs / 2)] ?? NaN;
    console.log(
      `${states} states, ${transitions} transitions: ${median.toFixed(1)} times as fast as Spin`,
    );
  } finally {
    rmSync(folder, { recursive: true });
  }
}

const asked = process.argv[2] ?? "2 3 1 6";
const parameters = knownParameters.find((one) => one === asked);
if (parameters === undefined)
  throw new Error(`"${asked}" is not known. Known: ${knownParameters.join("; ")}`);
if (process.argv.includes("--one")) console.log(JSON.stringify(await ourRun(parameters)));
else compare(parameters);
