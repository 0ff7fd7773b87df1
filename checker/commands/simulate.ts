/** `quorate simulate`: checks invariants at every step of random executions. */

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
  createUnreducedStateMachine,
  describeStepViolation,
} from "../check/concretize.ts";
import { rejectUndecidableProperties } from "../check/ineffective-options.ts";
import { toFlagName } from "../check/flags.ts";
import { withoutStateSpaceReductions } from "../check/plan.ts";
import { resolveProperties } from "../check/user-files.ts";
import { pickDefined, pickModelOptions, resolveModelOptions } from "../check/resolve.ts";
import { runInterruptibleSearch } from "../check/search-context.ts";
import { createTransitionSystemForSetup } from "../check/setup.ts";
import type { ModelSetup } from "../check/setup.ts";
import type { ClusterInvariant } from "../properties/invariants.ts";
import { linearizableReadsInvariant } from "../properties/invariants.ts";
import { safetyProperties } from "../properties/properties.ts";
import { shrinkCounterexample, runRandomWalks } from "../check/random-walks.ts";
import type { ViolatingWalk, StepViolationCheck } from "../check/random-walks.ts";
import { UsageError } from "../usage-error.ts";
import { formatCountWithNoun, formatWithThousandsSeparators } from "../../traces/util/format.ts";
import {
  describeAssumptions,
  formatAssumptions,
  unlimitedFaultBudget,
} from "../report/assumptions.ts";
import {
  describeStopReason,
  formatPropertyResult,
  formatSavedTracePaths,
} from "../report/check.ts";
import { formatCounterexample } from "../report/counterexample.ts";
import {
  attachExpectedVerdicts,
  computeCheckExitCode,
  parseExpectedVerdicts,
} from "../report/expectations.ts";
import { TraceFileSaver } from "../report/trace-files.ts";

export interface SimulateCommandOptions extends ModelOptions {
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
 * @returns The exit code: 1 for an unexpected violation, 3 if the run was interrupted or an
 *   expected violation was not found, and 0 otherwise.
 */
export async function runSimulateCommand(
  name: string,
  options: SimulateCommandOptions,
  out: (text: string) => void,
): Promise<number> {
  const setup = resolveSimulationModel(name, options);
  const { variant, scenario, searchConfig } = setup;
  const properties = resolveSimulatedProperties(options.property, setup);
  const expectations = parseExpectedVerdicts(
    options.expect,
    properties.map((property) => property.name),
  );
  for (const [property, verdict] of expectations) {
    if (verdict === "holds" || verdict === "vacuous") {
      throw new UsageError(
        `--expect ${property}=${verdict}: a simulation cannot verify a property. Use the verdict "violated" or "unknown".`,
      );
    }
  }
  const { seed, walks, steps, maxSeconds = Infinity } = options;
  const startMs = performance.now();
  const cluster = createTransitionSystemForSetup(setup);
  const violations = properties.map(
    (property): StepViolationCheck =>
      (before, after) =>
        describeStepViolation(cluster, property, before, after),
  );
  const isExpected = properties.map((property) => expectations.get(property.name) === "violated");
  const files = new TraceFileSaver(options.out);
  const results: SimulatedPropertyResult[] = [];
  const traces: Trace[] = [];
  const simulated = await runInterruptibleSearch(
    { quiet: options.quiet },
    async ({ progress, isInterrupted }) => {
      const outcome = await runRandomWalks(
        () => createUnreducedStateMachine(createTransitionSystemForSetup(setup)),
        violations,
        {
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
          onWalk: (walksStarted, stepsTaken) =>
            progress.note(
              `${variant.name}: ${walksStarted} of ${walks} walks, ${stepsTaken} steps`,
            ),
        },
      );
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
        progress.print(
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
    results: attachExpectedVerdicts(results, expectations),
    run: { elapsedMs: Math.round(performance.now() - startMs) },
  };
  if (options.format === "json") out(JSON.stringify(simulation, null, 1));
  else out(formatSimulation(simulation, traces, files.directory).join("\n"));
  files.throwIfFailed();
  const code = computeCheckExitCode(simulation.results.filter(isReported));
  return code === 0 && simulation.stopReason === "interrupted" ? 3 : code;
}

/**
 * Tests whether a result should be printed, which is the case if it is a violation or was named in
 * `--expect`.
 */
const isReported = ({ verdict, expected }: SimulatedPropertyResult): boolean =>
  verdict === "violated" || expected !== undefined;

/**
 * The default options of a simulation. Safety must hold under any fault, so every fault budget is
 * unlimited unless the user sets it.
 */
const simulationDefaults: ModelOptions = {
  ...createUniformBudgets(unlimitedFaultBudget),
  network: "async",
  order: "any",
  loss: unlimitedFaultBudget,
  dup: unlimitedFaultBudget,
  capacity: 64,
};

function resolveSimulationModel(name: string, options: SimulateCommandOptions): ModelSetup {
  const [reduction] = Object.keys(
    pickDefined(options, ["termNormalization", "por", "symmetry", "abstraction"]),
  );
  if (reduction !== undefined) {
    throw new UsageError(
      `--[no-]${toFlagName(reduction)} has no effect: a simulation does not use this reduction.`,
    );
  }
  const setup = resolveModelOptions(name, pickModelOptions(options), simulationDefaults);
  return { ...setup, searchConfig: withoutStateSpaceReductions(setup.searchConfig) };
}

/**
 * Returns the named invariants. If none is named, returns the safety invariants, plus
 * LinearizableReads if the scenario has reads.
 */
function resolveSimulatedProperties(
  names: readonly string[],
  setup: ModelSetup,
): readonly ClusterInvariant[] {
  const hasReads = (setup.scenario.budgets.reads ?? 0) > 0;
  if (names.length === 0)
    return hasReads ? [...safetyProperties, linearizableReadsInvariant] : safetyProperties;
  const requested = resolveProperties(names);
  const [unsupported] = [
    ...requested.properties.filter(({ kind }) => kind === "counter"),
    ...requested.progress,
  ];
  if (unsupported !== undefined) {
    throw new UsageError(
      `--property ${unsupported.name}: progress is not guaranteed under unlimited faults. Choose a safety invariant or ${linearizableReadsInvariant.name}.`,
    );
  }
  rejectUndecidableProperties(setup, requested);
  return requested.properties;
}

function shrinkToTrace(setup: ModelSetup, property: ClusterInvariant, found: ViolatingWalk): Trace {
  const cluster = createTransitionSystemForSetup(setup);
  const machine = createUnreducedStateMachine(cluster);
  const violation: StepViolationCheck = (before, after) =>
    describeStepViolation(cluster, property, before, after);
  const shrunk = shrinkCounterexample(machine, found.path, violation);
  const message = violation(
    shrunk.at(-2)?.after ?? machine.initial,
    shrunk.at(-1)?.after ?? machine.initial,
  );
  if (message === null) throw new Error(`the shrunk walk does not violate ${property.name}`);
  const reason = substituteMemberNames(message, machine.members);
  const header = { ...setup, kind: "counterexample", property: property.name, reason } as const;
  return recordTrace(header, machine, shrunk);
}

function formatSimulation(
  simulation: SimulationReport,
  traces: readonly Trace[],
  directory: string | null,
): string[] {
  const { assumptions, seed, walks, steps, maxStepsPerWalk, stopReason, results } = simulation;
  const lines = [...formatAssumptions(assumptions), ""];
  for (const result of results.filter(isReported)) {
    lines.push(...formatPropertyResult(result));
    if (result.seed !== null)
      lines.push(`    Reproduce with --seed ${result.seed} --walks 1 --steps ${maxStepsPerWalk}`);
    lines.push("");
  }
  for (const trace of traces) lines.push(...formatCounterexample(trace), "");
  if (stopReason !== null) lines.push(`Stopped early: ${describeStopReason(stopReason)}.`);
  const extent = `in ${formatCountWithNoun(walks, "walk")} (seed ${seed}, ${formatWithThousandsSeparators(steps)} steps)`;
  if (traces.length > 0)
    return [
      ...lines,
      `Found ${formatCountWithNoun(traces.length, "violation")} ${extent}.`,
      ...formatSavedTracePaths(results, directory),
    ];
  return [
    ...lines,
    `No violation was found ${extent}.`,
    `Checked ${formatCountWithNoun(results.length, "invariant")} on a random sample of executions.`,
    'Use "quorate check" for an exhaustive search.',
  ];
}
