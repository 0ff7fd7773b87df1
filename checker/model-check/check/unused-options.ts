/**
 * Rejects an option that affects no task of a plan. For example, `--property ElectionRounds --seed
 * 7` runs no random search, so a PASS would wrongly seem to be a second opinion.
 *
 * ../options/ineffective-options.ts does the same for the options of a model, such as a fault that
 * cannot occur.
 */

import { isAboutSafety } from "#checker/verdict/result.ts";
import { mustDecide } from "#checker/verdict/roles.ts";
import { withPrerequisites } from "#checker/core/properties/implications.ts";
import { getScopeTraits } from "#checker/model-check/methods/scopes.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { findMissingOccasion } from "#checker/model-check/options/idle-rules.ts";
import { findProperties, matchesName } from "#checker/model-check/options/property-files.ts";
import { formatOptionName, timerOptionNames } from "#checker/model-check/options/schema.ts";
import { findFieldOfItem, findMemberWithTimeout } from "#checker/model-check/options/set-option.ts";
import { dependsOnTimeout } from "#checker/model-check/options/timers.ts";
import { mayBoundNewEntries } from "./methods.ts";
import { isAboutOneScenario, type CheckRequest } from "./check-request.ts";
import type { Result } from "./result.ts";
import { buildAskedSetup } from "./suite/searches.ts";
import type { Task } from "./task.ts";

interface Planned {
  readonly tasks: readonly Task[];
  /** The tasks that the user has asked for, as opposed to those of the suite. */
  readonly asked: readonly Task[];
  readonly omitted: readonly Result[];
}

/** @throws UsageError if an option or a named property has no effect on these tasks. */
export function rejectUnusedOptions(request: CheckRequest, planned: Planned): void {
  const { tasks, asked, omitted } = planned;

  rejectUnusedQuick(request);
  rejectSuitePropertyInScenario(request);
  rejectUnusedFairTimeouts(request, tasks);
  rejectEmptyPlan(request, planned);

  for (const [name, usesOption, problem] of optionRequirements) {
    if (request.options[name] !== undefined && !tasks.some(usesOption))
      throw new UsageError(`${formatOptionName(name)} has no effect: ${problem}.`);
  }

  rejectUnusedTimers(request, tasks);
  rejectIneffectiveRules(request, tasks);
  rejectUnusedMaxStates(request, asked);
  rejectUnusedSkips(request, omitted);
}

/** A rolling upgrade also checks its new variant alone, so that variant's invariants count too. */
const lookUpProperties = (names: readonly string[], { variant, customProperties }: CheckRequest) =>
  findProperties(names, variant.rollout?.to ?? variant, customProperties);

function rejectUnusedQuick(request: CheckRequest): void {
  const { variant, options, named } = request;
  if (!options.quick) return;
  if (isAboutOneScenario(request) || named.length > 0 || variant.base === undefined)
    throw new UsageError(
      "--quick applies only to the whole check of a module, a JSON variant, a mutant or a rolling upgrade, and not with --property or one scenario.",
    );
}

function rejectSuitePropertyInScenario(request: CheckRequest): void {
  const suiteOnlyProperty = lookUpProperties(request.named, request).find(
    ({ kind }) => kind === "recovery" || kind === "comparison",
  );
  if (isAboutOneScenario(request) && suiteOnlyProperty !== undefined)
    throw new UsageError(
      `${suiteOnlyProperty.name} chooses its own faults, so it cannot be checked in a scenario.`,
    );
}

function rejectUnusedFairTimeouts(request: CheckRequest, tasks: readonly Task[]): void {
  const names = tasks.flatMap(({ properties }) => properties);
  const checksLiveness = lookUpProperties(names, request).some(
    ({ kind }) => kind === "progress" || kind === "eventually",
  );
  if (request.options.fairTimeouts === false && !checksLiveness)
    throw new UsageError(
      `${formatOptionName("fairTimeouts")} has no effect: this check has no liveness property.`,
    );
}

/** Rejects a plan that has no result to report, apart from estimates that the user did not ask for. */
function rejectEmptyPlan({ label }: CheckRequest, { tasks, asked, omitted }: Planned): void {
  const isAddedEstimate = (task: Task) => isSimulation(task) && !asked.includes(task);
  const hasUnknownResult = omitted.some(({ verdict }) => verdict === "unknown");
  if (tasks.every(isAddedEstimate) && !hasUnknownResult)
    throw new UsageError(`${label}: nothing is left to check.`);
}

function rejectUnusedMaxStates({ options }: CheckRequest, asked: readonly Task[]): void {
  if (options.maxStates !== undefined && asked.length === 0)
    throw new UsageError(
      `${formatOptionName("maxStates")} has no effect: the suite's searches have sizes of their own; raise them with --effort, or name a --scenario or a --property.`,
    );
}

function rejectUnusedSkips(request: CheckRequest, omitted: readonly Result[]): void {
  const omittedNames = omitted.map(({ property }) => property);
  const leftOut = withPrerequisites(lookUpProperties(omittedNames, request));

  for (const given of request.options.skip ?? []) {
    // Any search may meet a violation of an invariant, so skipping one always has an effect.
    const hasEffect = lookUpProperties([given], request).some(
      ({ kind, name }) =>
        kind === "safety" ||
        kind === "user" ||
        leftOut.some((each) => matchesName(name, each.name)),
    );
    if (!hasEffect)
      throw new UsageError(`--skip ${given} has no effect: this check does not include it.`);
  }
}

const isSimulation = ({ scope }: Task): boolean => "latencyMs" in scope || "timeline" in scope;
const isRandom = (task: Task): boolean =>
  isSimulation(task) || getScopeTraits(task.scope).isSampled === true;

const mayGiveUp = ({ role, maxStates }: Task): boolean =>
  !mustDecide(role) && maxStates !== undefined;

function mayProveSafety({ scope, setup, properties }: Task): boolean {
  if (scope.kind !== "scenario") return scope.kind === "anyNetwork";
  return properties.some((property) => isAboutSafety({ property })) && mayBoundNewEntries(setup);
}

/**
 * Rejects a timer option if no task depends on the timeout. The error names the variant, because
 * another one in the same comparison may depend on it.
 */
function rejectUnusedTimers(request: CheckRequest, tasks: readonly Task[]): void {
  const { variant, options } = request;
  function requireEffect(option: string, member?: number): void {
    if (
      !tasks.some(
        ({ scope, setup }) => scope.kind !== "scenario" || dependsOnTimeout(setup, member),
      )
    )
      throw new UsageError(
        `${option} has no effect on ${variant.name}: in this scenario, a timer may expire at any time.`,
      );
  }

  for (const name of timerOptionNames)
    if (options[name] !== undefined) requireEffect(formatOptionName(name));
  for (const item of options.set ?? []) {
    const member = findMemberWithTimeout(item, buildAskedSetup(request).scenario);
    if (member !== undefined) requireEffect(`--set ${item}`, member);
  }
}

function rejectIneffectiveRules(request: CheckRequest, tasks: readonly Task[]): void {
  const setups = tasks.map(({ setup }) => setup);
  for (const item of request.options.set ?? []) {
    const rule = findFieldOfItem(item, buildAskedSetup(request).scenario);
    const occasion = findMissingOccasion(rule, setups);
    if (occasion !== undefined)
      throw new UsageError(
        `--set ${item} has no effect without ${occasion.noun}. Try it with ${occasion.options}.`,
      );
  }
}

/**
 * For each option, a test that some task must pass for it to have an effect, and the message if
 * none does.
 */
const optionRequirements = [
  ["seed", isRandom, "this check has no random search or simulation"],
  [
    "effort",
    (task: Task) => isRandom(task) || mayGiveUp(task),
    "this check has no random search or simulation",
  ],
  ["latency", isSimulation, "this check simulates no recovery time"],
  [
    "maxEntries",
    mayProveSafety,
    "only the full suite, and a scenario with --delay that it covers, have the proof on any network",
  ],
] as const;
