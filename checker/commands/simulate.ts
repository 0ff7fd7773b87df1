/** `quorate simulate`: random walks far beyond the bounds of any search, with every step evaluated. */

import { createUniformBudgets, overrideSearchConfig } from "../../model/cluster/config.ts";
import type {
  SimulationReport,
  SimulatedPropertyResult,
  Trace,
} from "../../traces/schema/documents.ts";
import type { ModelOptions } from "../../traces/schema/options.ts";
import { recordTrace } from "../../traces/trace/record.ts";
import {
  substituteMemberNames,
  createStateMachine,
  checkStepViolation,
} from "../check/concretize.ts";
import { rejectUndecidableProperties } from "../check/consistency.ts";
import { toFlagName } from "../check/flags.ts";
import { withConcreteStates } from "../check/plan.ts";
import { resolveProperties } from "../check/user-files.ts";
import { pickDefined, pickModelOptions, resolveModel } from "../check/resolve.ts";
import { runWithProgress } from "../check/search-context.ts";
import { createCluster } from "../check/setup.ts";
import type { ModelSetup } from "../check/setup.ts";
import type { ClusterInvariant } from "../properties/invariants.ts";
import { linearizableReads } from "../properties/invariants.ts";
import { safetyProperties } from "../properties/properties.ts";
import { shrink, simulate } from "../check/simulate.ts";
import type { ViolatingWalk, ViolationCheck } from "../check/simulate.ts";
import { UsageError } from "../usage-error.ts";
import { pluralize, formatCount } from "../../traces/util/format.ts";
import { describeAssumptions, formatAssumptions, unlimitedBudget } from "../report/assumptions.ts";
import { describeStopReason, formatResult, formatSavedFiles } from "../report/check.ts";
import { formatCounterexample } from "../report/counterexample.ts";
import { applyExpectations, exitCodeOf, parseExpectations } from "../report/expectations.ts";
import { TraceFiles } from "../report/trace-files.ts";

export interface SimulateOptions extends ModelOptions {
  readonly seed: number;
  readonly walks: number;
  readonly steps: number;
  readonly maxSeconds?: number;
  readonly property: readonly string[];
  readonly expect: readonly string[];
  readonly out?: string | false;
  readonly format: "text" | "json";
  readonly quiet: boolean;
}

/**
 * Runs random walks until the first unexpected violation.
 *
 * @returns 1 for an unexpected violation; 3 if interrupted, or if an expected violation was not found; otherwise 0.
 */
export async function runSimulateCommand(
  name: string,
  options: SimulateOptions,
  out: (text: string) => void,
): Promise<number> {
  const setup = setupBeyondBounds(name, options);
  const { variant, scenario, searchConfig } = setup;
  const properties = resolveSimulatedProperties(options.property, setup);
  const expectations = parseExpectations(
    options.expect,
    properties.map((property) => property.name),
  );
  for (const [property, verdict] of expectations) {
    if (verdict === "holds" || verdict === "vacuous") {
      throw new UsageError(
        `--expect ${property}=${verdict}: a simulation verifies nothing; expected violated or unknown.`,
      );
    }
  }
  const { seed, walks, steps, maxSeconds = Infinity } = options;
  const startMs = performance.now();
  const cluster = createCluster(setup);
  const violations = properties.map(
    (property): ViolationCheck =>
      (before, after) =>
        checkStepViolation(cluster, property, before, after),
  );
  const isExpected = properties.map((property) => expectations.get(property.name) === "violated");
  const files = new TraceFiles(options.out);
  const results: SimulatedPropertyResult[] = [];
  const traces: Trace[] = [];
  const simulated = await runWithProgress(
    { quiet: options.quiet },
    async ({ progress, isInterrupted }) => {
      const outcome = await simulate(() => createStateMachine(createCluster(setup)), violations, {
        seed,
        walks,
        steps,
        stop: () => {
          if (isInterrupted()) return "interrupted";
          return performance.now() - startMs > 1000 * maxSeconds ? "time" : null;
        },
        isDone: (found) =>
          !found.includes(null) ||
          found.some((violation, i) => violation !== null && !isExpected[i]),
        onWalk: (begun, taken) =>
          progress.note(`${variant.name}: ${begun} of ${walks} walks, ${taken} steps`),
      });
      for (const [i, property] of properties.entries()) {
        const found = outcome.found[i] ?? null;
        const common = {
          variant: variant.name,
          scenario: scenario.name,
          ...searchConfig,
          property: property.name,
        };
        if (found === null) {
          results.push({ ...common, verdict: "unknown", seed: null, walkSteps: null });
          continue;
        }
        progress.say(
          `${property.name} is violated after ${found.path.length} steps; shrinking the trace.`,
        );
        const trace = shrinkToTrace(setup, property, found);
        const [json, html] = [files.saveJson(trace), await files.saveHtml(trace)];
        traces.push(trace);
        results.push({
          ...common,
          verdict: "violated",
          reason: trace.reason,
          depth: trace.steps.length,
          seed: found.seed,
          walkSteps: found.path.length,
          ...(json !== null && { trace: json }),
          ...(html !== null && { html }),
        });
      }
      return outcome;
    },
  );
  const simulation: SimulationReport = {
    format: "quorate-simulation",
    version: 2,
    variant: variant.name,
    scenario: scenario.name,
    ...overrideSearchConfig(searchConfig),
    assumptions: describeAssumptions(setup, false),
    seed,
    requestedWalks: walks,
    maxStepsPerWalk: steps,
    walks: simulated.walks,
    steps: simulated.steps,
    stopReason: simulated.stopReason,
    results: applyExpectations(results, expectations),
    run: { elapsedMs: Math.round(performance.now() - startMs) },
  };
  if (options.format === "json") out(JSON.stringify(simulation, null, 1));
  else out(formatSimulation(simulation, traces, files.directory).join("\n"));
  files.throwIfFailed();
  const code = exitCodeOf(simulation.results.filter(isReported));
  return code === 0 && simulation.stopReason === "interrupted" ? 3 : code;
}

/** Tests whether a result is worth printing: it is a violation or has an expected verdict. */
const isReported = ({ verdict, expected }: SimulatedPropertyResult): boolean =>
  verdict === "violated" || expected !== undefined;

/** Safety must hold under every fault, so whatever the user does not bound is unlimited. */
const simulationDefaults: ModelOptions = {
  ...createUniformBudgets(unlimitedBudget),
  network: "async",
  order: "any",
  loss: unlimitedBudget,
  dup: unlimitedBudget,
  capacity: 64,
};

function setupBeyondBounds(name: string, options: SimulateOptions): ModelSetup {
  const [reduction] = Object.keys(
    pickDefined(options, ["termNormalization", "por", "symmetry", "abstraction"]),
  );
  if (reduction !== undefined) {
    throw new UsageError(
      `--[no-]${toFlagName(reduction)} has no effect: a simulation does not use this reduction.`,
    );
  }
  const setup = resolveModel(name, pickModelOptions(options), simulationDefaults);
  return { ...setup, searchConfig: withConcreteStates(setup.searchConfig) };
}

/** Returns the named invariants. The default is safety, and linearizability if clients read. */
function resolveSimulatedProperties(
  names: readonly string[],
  setup: ModelSetup,
): readonly ClusterInvariant[] {
  const hasReads = (setup.scenario.budgets.reads ?? 0) > 0;
  if (names.length === 0)
    return hasReads ? [...safetyProperties, linearizableReads] : safetyProperties;
  const requested = resolveProperties(names);
  const [unsupported] = [
    ...requested.properties.filter(({ kind }) => kind === "counter"),
    ...requested.progress,
  ];
  if (unsupported !== undefined) {
    throw new UsageError(
      `--property ${unsupported.name}: progress is not guaranteed under unlimited faults; expected a safety invariant or ${linearizableReads.name}.`,
    );
  }
  rejectUndecidableProperties(setup, requested);
  return requested.properties;
}

function shrinkToTrace(setup: ModelSetup, property: ClusterInvariant, found: ViolatingWalk): Trace {
  const cluster = createCluster(setup);
  const machine = createStateMachine(cluster);
  const violation: ViolationCheck = (before, after) =>
    checkStepViolation(cluster, property, before, after);
  const short = shrink(machine, found.path, violation);
  const why = violation(
    short.at(-2)?.after ?? machine.initial,
    short.at(-1)?.after ?? machine.initial,
  );
  if (why === null) throw new Error(`the shrunk walk does not violate ${property.name}`);
  const reason = substituteMemberNames(why, machine.members);
  const header = { ...setup, kind: "counterexample", property: property.name, reason } as const;
  return recordTrace(header, machine, short);
}

function formatSimulation(
  simulation: SimulationReport,
  traces: readonly Trace[],
  directory: string | null,
): string[] {
  const { assumptions, seed, walks, steps, maxStepsPerWalk, stopReason, results } = simulation;
  const lines = [...formatAssumptions(assumptions), ""];
  for (const result of results.filter(isReported)) {
    lines.push(...formatResult(result));
    if (result.seed !== null)
      lines.push(`    Reproduce with --seed ${result.seed} --walks 1 --steps ${maxStepsPerWalk}`);
    lines.push("");
  }
  for (const trace of traces) lines.push(...formatCounterexample(trace), "");
  if (stopReason !== null) lines.push(`Stopped early: ${describeStopReason(stopReason)}.`);
  const extent = `in ${pluralize(walks, "walk")} (seed ${seed}, ${formatCount(steps)} steps)`;
  if (traces.length > 0)
    return [
      ...lines,
      `Found ${pluralize(traces.length, "violation")} ${extent}.`,
      ...formatSavedFiles(results, directory),
    ];
  return [
    ...lines,
    `No violation ${extent}.`,
    `This samples ${pluralize(results.length, "invariant")}; use check for an exhaustive search.`,
  ];
}
