/** `quorate simulate`: random walks far beyond the bounds of any search, with every step evaluated. */

import { eachBudget, overrideConfig } from "../../model/cluster/regime.ts";
import type { ConfigOverrides } from "../../model/cluster/regime.ts";
import { titleOf } from "../../model/cluster/scenarios.ts";
import type { Simulation, SimulationResult } from "../../traces/formats/document.ts";
import { recordTrace } from "../../traces/trace/record.ts";
import { inNames, machineOf, violationOf } from "../check/machine.ts";
import { traceWriter, watched } from "../check/run.ts";
import type { WriteTrace } from "../check/run.ts";
import { clusterOf, setupOf, setupOptions } from "../check/setup.ts";
import type { FlatOptions, Setup } from "../check/setup.ts";
import type { ClusterProperty } from "../properties/invariants.ts";
import { propertyNamed, safetyProperties } from "../properties/properties.ts";
import { shrunk, simulate } from "../simulate/simulate.ts";
import type { FoundViolation, Judge } from "../simulate/simulate.ts";
import { UsageError } from "../usage-error.ts";
import { colours } from "./terminal.ts";
import { exitCodeOf, expectationsOf, resultLines, withExpectations } from "./report.ts";

export interface SimulateOptions extends FlatOptions {
  readonly seed: number;
  readonly walks: number;
  readonly steps: number;
  readonly maxSeconds?: number;
  readonly property: readonly string[];
  readonly expect: readonly string[];
  readonly out?: string;
  readonly format: "text" | "json";
  readonly quiet: boolean;
}

/** 0: every property is violated, and that was expected; 1: a violation was not; 3: otherwise. */
export async function simulateCommand(
  name: string,
  options: SimulateOptions,
  out: (text: string) => void,
): Promise<number> {
  const setup = setupBeyondBounds(name, options);
  const { variant, scenario, regime } = setup;
  const properties = propertiesAsked(options.property);
  const expectations = expectationsOf(options.expect, properties.map((property) => property.name));
  const { seed, walks, steps, maxSeconds = Infinity } = options;
  const startMs = performance.now();
  const cluster = clusterOf(setup);
  const violations = properties.map(
    (property): Judge => (before, after) => violationOf(cluster, property, before, after),
  );
  const simulated = await watched({ quiet: options.quiet }, ({ progress, isInterrupted }) =>
    simulate(() => machineOf(clusterOf(setup)), violations, {
      seed, walks, steps,
      stop: () =>
        isInterrupted() ? "interrupted" : performance.now() - startMs > 1000 * maxSeconds ? "time" : null,
      onWalk: (begun, taken) => progress.note(`${variant.name}: ${begun} of ${walks} walks, ${taken} steps`),
    }),
  );
  const write = options.out === undefined ? null : traceWriter(options.out);
  const results = properties.map((property, at) =>
    resultOf(setup, property, simulated.found[at] ?? null, write),
  );
  const simulation: Simulation = {
    format: "quorate-simulation",
    version: 2,
    variant: variant.name,
    scenario: titleOf(scenario),
    ...overrideConfig(regime),
    seed, walksAsked: walks, stepsOfWalk: steps,
    walks: simulated.walks, steps: simulated.steps, stopReason: simulated.stopReason,
    results: withExpectations(results, expectations),
    run: { elapsedMs: Math.round(performance.now() - startMs) },
  };
  if (options.format === "json") out(JSON.stringify(simulation, null, 1));
  else out(linesOf(simulation, options.out ?? null).join("\n"));
  return exitCodeOf(simulation.results);
}

/** More than any walk spends. */
const plenty = 1_000_000;

const allMayFail = eachBudget(plenty);

/** Safety must hold whatever network and clocks do. */
const anythingGoes: ConfigOverrides = {
  delay: "async", skew: "async", order: "any", loss: plenty, dup: plenty, capacity: 64,
};

/** What the user does not set may fail without limit; any member may crash and be cut off. */
function setupBeyondBounds(name: string, options: SimulateOptions): Setup {
  const { budgets, regime, ...start } = setupOptions(options);
  const setup = setupOf(name, {
    ...start, budgets: { ...allMayFail, ...budgets }, regime: { ...anythingGoes, ...regime },
  });
  const targets = Array.from({ length: setup.scenario.members }, (_, at) => at + 1);
  return { ...setup, scenario: { ...setup.scenario, targets } };
}

function propertiesAsked(names: readonly string[]): readonly ClusterProperty[] {
  if (names.length === 0) return safetyProperties;
  return names.flatMap((name) => {
    const found = safetyProperties.filter((property) => name === "safety" || property.name === name);
    if (found.length > 0) return found;
    const known = ["safety", ...safetyProperties.map((one) => one.name)].join(", ");
    const why =
      propertyNamed(name) === null
        ? `no safety property "${name}"`
        : `"${name}" is a bound, which no walk keeps, as anything may fail`;
    throw new UsageError(`${why}. Known: ${known}.`);
  });
}

/** Never `holds`, as walks see only some behaviours. */
function resultOf(
  setup: Setup,
  property: ClusterProperty,
  found: FoundViolation | null,
  write: WriteTrace | null,
): SimulationResult {
  const { variant, scenario, regime } = setup;
  const asked = { variant: variant.name, scenario: titleOf(scenario), ...regime, property: property.name };
  if (found === null) return { ...asked, verdict: "unknown", seed: null, walkSteps: null };
  const cluster = clusterOf(setup);
  const machine = machineOf(cluster);
  const violation: Judge = (before, after) => violationOf(cluster, property, before, after);
  const short = shrunk(machine, found.path, violation);
  const why = violation(short.at(-2)?.after ?? machine.initial, short.at(-1)?.after ?? machine.initial);
  if (why === null) throw new Error(`what was left of a walk does not violate ${property.name}`);
  const reason = inNames(why, machine.members);
  const header = { ...setup, kind: "counterexample", property: property.name, reason } as const;
  const trace = recordTrace(header, machine, short);
  const file = write?.(trace) ?? null;
  return {
    ...asked, verdict: "violated", reason, depth: short.length,
    seed: found.seed, walkSteps: found.path.length,
    ...(file === null ? {} : { trace: file }),
  };
}

/** What was violated, how to see it again, and a reminder that the rest is not proved. */
function linesOf(simulation: Simulation, folder: string | null): readonly string[] {
  const { variant, scenario, seed, walks, walksAsked, steps, stepsOfWalk, stopReason, results } = simulation;
  const grouped = (value: number): string => value.toLocaleString("en");
  const stopped = stopReason === null ? "" : colours.yellow(`; ${stopReason}, of ${grouped(walksAsked)} walks asked for`);
  const unbroken = results.filter(({ verdict }) => verdict === "unknown").length;
  return [
    colours.bold(`${variant}, ${scenario}: random walks from seed ${seed}`),
    `  ${grouped(walks)} walks of at most ${grouped(stepsOfWalk)} steps, ${grouped(steps)} steps${stopped}`,
    ...results.flatMap((result) => {
      const { seed: own, walkSteps } = result;
      if (own === null) return resultLines({ ...result, reason: "not violated here" }, folder);
      const again = `the same command with --seed ${own} --walks 1 --steps ${stepsOfWalk}`;
      return resultLines(result, folder, [
        `shrunk from ${walkSteps} steps of a walk; that walk again: ${again}`,
      ]);
    }),
    "",
    unbroken === 0
      ? "every property asked for is violated"
      : `${unbroken} of ${results.length} properties not violated; that proves nothing (check does)`,
  ];
}
