/**
 * Builds a model from the names, files and options that the user gives. For example,
 * `etcd-3.4+prevote --scenario rejoin --delay 2` becomes a `ModelSetup` with three parts:
 *
 * - the variant, which says how each member behaves;
 * - the scenario, which gives the initial state and the fault budgets;
 * - the search configuration, which describes the network and the bounds.
 */

import { omit } from "es-toolkit";

import { isModulePath } from "#checker/model-check/modules/loading/compile.ts";
import { loadVariantModuleFile } from "#checker/model-check/modules/loading/load.ts";
import { mutantVariants } from "#checker/model-check/modules/mutants.ts";
import {
  defaultSearchConfig,
  overrideSearchConfig,
  type SearchConfigOverrides,
  type SearchConfig,
} from "#model/cluster/config.ts";
import type { FaultBudgets } from "#model/cluster/scenarios/budgets.ts";
import {
  initialStatesByScenario,
  resizeTargets,
} from "#model/cluster/scenarios/built-in-states.ts";
import { builtInScenarios } from "#model/cluster/scenarios/catalog.ts";
import {
  hasOwnNames,
  listScenarioMembers,
  scenarioNames,
  type Scenario,
} from "#model/cluster/scenarios/scenarios.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { etcdVariants, type RaftVariant } from "#model/cluster/variants/variants.ts";
import type { Writable } from "#model/raft/update.ts";
import { reductionSwitches } from "#model/reductions/registry.ts";
import type { ScenarioFile } from "#traces/format/input-files.ts";
import { budgetFieldSchemas } from "#traces/format/model-schema.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import { pickDefined } from "#traces/util/pick-defined.ts";
import { formatUnknownNameError } from "#traces/util/suggest.ts";
import { loadUserFile, UsageError } from "#traces/util/usage-error.ts";
import { rejectIneffectiveOptions } from "./ineffective-options.ts";
import { parseLinks, parseMemberNameOrNumber } from "./member-references.ts";
import { createOptionsValidator } from "./options-validator.ts";
import { readScenarioFile, parseScenarioDocument } from "./scenario-files.ts";
import { formatOptionName, modelOptionSchemas, type ModelOptions } from "./schema.ts";
import { applySetOption } from "./set-option.ts";
import { explainCheckQuorum, withSuffix } from "./suffixes.ts";
import { countPauseTicks, roundUpToTicks, withTimers } from "./timers.ts";
import { isJsonFile } from "#checker/core/user-files.ts";
import { readVariantFile, findBuiltInVariant, listSameRelease } from "./variant-files.ts";

export const variantsAndMutants: readonly RaftVariant[] = [...etcdVariants, ...mutantVariants];

const validateModelOptions = createOptionsValidator(
  "options",
  modelOptionSchemas,
  [],
  formatOptionName,
);

/**
 * Validates the options and applies them to the variant and the scenario.
 *
 * @param variant - A variant name, the path of a variant file, or a resolved variant.
 * @throws UsageError if an option is unknown, malformed, contradictory or without effect.
 */
export function resolveModelOptions(
  variant: string | RaftVariant,
  options: ModelOptions,
): ModelSetup {
  const given = validateModelOptions(options);
  const setup = buildModel(variant, given);
  rejectIneffectiveOptions(setup, given);
  return setup;
}

/**
 * Applies trusted options to a variant and a scenario. User input must go through
 * {@link resolveModelOptions}, which also validates it.
 *
 * @throws UsageError if a name is unknown or the options contradict each other or the scenario.
 */
export function buildModel(given: string | RaftVariant, options: ModelOptions = {}): ModelSetup {
  const resolved = typeof given === "string" ? resolveVariant(given) : given;
  const variant = withPreVote(resolved, options.preVote);
  const scenario = resolveTimedScenario(options);
  const { members = scenario.members } = options;
  validateScenarioOptions(scenario, options, members);

  const budgets = { ...scenario.budgets, ...pickDefined(options, budgetNames) };
  const searchConfig = buildSearchConfig(options, { ...scenario, budgets });

  const names = listScenarioMembers({ ...scenario, members }).map(({ name }) => name);
  const targets =
    options.targets?.map((name) => parseMemberNameOrNumber(name, names, "targets")) ??
    resizeTargets(scenario.targets, members);
  const changedBySet = options.set && applySetOption({ ...scenario, members }, options.set);

  return {
    variant,
    scenario: {
      ...scenario,
      ...changedBySet,
      members,
      budgets,
      targets,
      ...parseOptionalFields(options, names, scenario.tickMs),
      ...(variant.rollout && { upgrades: "afterCrashes" }),
    },
    searchConfig,
  };
}

/**
 * Parses the options for the optional fields of a scenario. A field stays absent unless its option
 * is given, because its mere presence turns some reductions off.
 */
function parseOptionalFields(
  options: ModelOptions,
  names: readonly string[],
  tickMs: number,
): Partial<Scenario> {
  const { changes, broken, flapping, pauseTicks } = options;
  const fields: Writable<Partial<Scenario>> = {};
  if (changes) fields.steps = changes;
  if (broken) fields.broken = parseLinks(broken, names, "broken");
  if (flapping) {
    fields.flappingLinks = parseLinks(flapping, names, "flapping");
    fields.unlimitedFaults = true;
  }
  if (pauseTicks !== undefined)
    fields.pauseTicks = countPauseTicks(pauseTicks, tickMs, formatOptionName("pauseTicks"));
  return fields;
}

/**
 * Returns the scenario that the options name, with their timers applied.
 *
 * Stalls use the budget for partitions. If that is 0, a stall length that the scenario has only
 * inherited is dropped, so that it is not rejected as an option without effect.
 */
export function resolveTimedScenario(options: ModelOptions): Scenario {
  const { scenario: given = "rejoin", heartbeatInterval } = options;
  const scenario = withTimers(resolveScenario(given, heartbeatInterval), options);
  const isInherited = scenario.pauseTicks === resolveScenario(scenario.start).pauseTicks;
  const mayStall = scenario.unlimitedFaults ?? options.partitions ?? scenario.budgets.partitions;
  return isInherited && !mayStall ? omit(scenario, ["pauseTicks"]) : scenario;
}

/**
 * The suffix in the name of a built-in scenario whose members were given other roles to suit a
 * module (see allowed-clusters.ts).
 */
export const rearrangedSuffix = "-rearranged";

/** Resolves the name of a built-in scenario, or the path or contents of a scenario file. */
export function resolveScenario(given: string | ScenarioFile, tickMs?: number): Scenario {
  if (typeof given !== "string") return parseScenarioDocument(given, "scenario", tickMs);
  const found = builtInScenarios.find(
    ({ name }) => given === name || given === name + rearrangedSuffix,
  );
  if (found !== undefined) return found;
  if (isJsonFile(given)) return readScenarioFile(given, tickMs);
  const unknown = formatUnknownNameError("scenario", given, scenarioNames);
  throw new UsageError(
    `${unknown} Run "quorate list scenarios" to see the built-in scenarios. To use a custom scenario, specify a .json file.`,
  );
}

/** Advice for arguments that were taken for a variant, but were probably meant as something else. */
const variantAdvice = [
  [/^\+?pre-?vote$/i, "Append it to a release, as in etcd-3.4+prevote."],
  [
    /\d-(no-)?pre-?vote$/i,
    "Append +prevote to a release to turn PreVote on, or +no-prevote to turn it off.",
  ],
  // "etcd-3.4,etcd-3.6", or "etcd-3.4 vs etcd-3.6".
  [/,(etcd|3\.)|^vs$/, "To compare variants, separate them by spaces."],
  [/\.(log|txt|gz|edn)$/, 'For logs, run "quorate incident". For a history, "quorate validate".'],
  [
    /\.(ya?ml|conf|env|toml)$/,
    `etcd's configuration is not read. Give the release and its settings, as in "quorate check etcd-3.5+no-prevote --heartbeat-interval 100ms --election-timeout 1s".`,
  ],
] as const;

/**
 * Resolves a variant or mutant name, an etcd version such as 3.5.9, a variant file or a variant
 * module.
 */
export function resolveVariant(name: string): RaftVariant {
  const found = findBuiltInVariant(name);
  if (found !== null) return found;
  if (isModulePath(name))
    return loadUserFile("variant module", () => loadVariantModuleFile(name, resolveVariant));
  if (isJsonFile(name)) return readVariantFile(name);

  if (builtInScenarios.some((scenario) => scenario.name === name))
    throw new UsageError(`"${name}" is a scenario, not a variant. Use --scenario ${name}.`);
  const advice = variantAdvice.find(([guess]) => guess.test(name))?.[1];
  if (advice !== undefined) throw new UsageError(`unknown variant "${name}". ${advice}`);

  const plus = name.lastIndexOf("+");
  if (plus > 0) return withSuffix(resolveVariant(name.slice(0, plus)), name.slice(plus));
  const similar = listSameRelease(name);
  const unknown =
    formatUnknownNameError("variant", name, similar ?? variantsAndMutants) +
    explainCheckQuorum(name, similar?.[0]);
  throw new UsageError(
    `${unknown} Run "quorate list variants" to see the built-in variants. To use a custom variant, specify a .json file or a .ts or .mjs module.`,
  );
}

/**
 * Enables or disables PreVote. A release becomes the built-in variant with the resulting rules, if
 * there is one.
 */
export function withPreVote(variant: RaftVariant, preVote: boolean | undefined): RaftVariant {
  if (preVote === undefined || preVote === variant.rules.preVote) return variant;
  const rules = { ...variant.rules, preVote };
  const renamed = { ...variant, name: `${variant.name}${preVote ? "+" : "+no-"}prevote`, rules };
  if (variant.base !== undefined) return { ...renamed, base: withPreVote(variant.base, preVote) };
  return etcdVariants.find((known) => isJsonEqual(known.rules, rules)) ?? renamed;
}

function validateScenarioOptions(scenario: Scenario, given: ModelOptions, members: number): void {
  const { minMembers } = initialStatesByScenario[scenario.start];
  if (scenario.cluster === undefined) {
    if (members < minMembers)
      throw new UsageError(
        `--members ${members}: scenario ${scenario.name} requires ${minMembers} to 7 members.`,
      );
  } else if (members !== scenario.members) {
    throw new UsageError(
      `--members: ${scenario.name} defines every member explicitly; edit its "cluster" field instead.`,
    );
  }

  const { broken = [], flappingLinks = [], memberOverrides = {} } = scenario;
  const linked = [...broken, ...flappingLinks].flatMap(({ from, to }) => [from, to]);
  const missing = [...linked, ...Object.keys(memberOverrides).map(Number)].find(
    (id) => id > members,
  );
  if (missing !== undefined)
    throw new UsageError(
      `--members ${members}: scenario ${scenario.name} refers to member ${missing}, so it requires at least ${missing} members.`,
    );

  if (given.changes !== undefined && scenario.steps === undefined) {
    throw new UsageError(
      `changes: scenario ${scenario.name} has no membership changes; expected one such as replace-member.`,
    );
  }
  const steps = given.changes ?? scenario.steps ?? [];
  if (hasOwnNames(scenario.cluster) && steps.some((step) => typeof step === "string")) {
    throw new UsageError(
      `scenario ${scenario.name} does not say which of its members is replaced; expected "changes" with a "kind" and a "member".`,
    );
  }
}

const budgetNames = Object.keys(budgetFieldSchemas) as (keyof FaultBudgets & keyof ModelOptions)[];

function buildSearchConfig(
  options: ModelOptions,
  { defaultNetwork, budgets, tickMs }: Scenario,
): SearchConfig {
  const { network, delay: given = network ?? defaultNetwork ?? "sync" } = options;
  const delay = given === "sync" || given === "async" ? given : roundUpToTicks(given, tickMs);
  if (network !== undefined && network !== delay) {
    throw new UsageError(
      `network ${network} conflicts with delay ${delay}. Specify only one of them.`,
    );
  }
  const { skew = delay === "async" ? "async" : 1 } = options;
  const overrides: SearchConfigOverrides = {
    // A channel must hold everything that is sent while its oldest message is delayed, which is a
    // few messages per tick.
    ...(typeof delay === "number" &&
      typeof skew === "number" && {
        capacity: defaultSearchConfig.bounds.capacity * (delay + 2 * skew + 1),
      }),
    ...pickDefined(options, ["order", "loss", "dup", "capacity", "maxCampaigns"]),
    ...(options.fairTimeouts === false && { fairTimeouts: false }),
  };
  for (const name of options.noReduction ?? []) Object.assign(overrides, reductionSwitches[name]);
  const config = overrideSearchConfig(defaultSearchConfig, { ...overrides, delay, skew });
  // With `timers: "free"`, a timer may expire at any time and only the `expiries` budget limits how
  // often. That mode is therefore selected only if the budget is set.
  const hasFreeTimers = delay === "async" && skew === "async" && budgets.expiries !== undefined;
  return hasFreeTimers ? overrideSearchConfig(config, { timers: "free" }) : config;
}
