/**
 * quorate as a library: the questions of the command line, as functions over plain data.
 * Wrong input throws a `UsageError`, whose message says where, what, and how to fix it. Any other error is
 * a bug in quorate. Terms and log positions are numbers, times are ticks of a member unless a name says
 * otherwise, and members are given by name. Nothing is printed or written.
 */

import { scenarios as namedScenarios } from "../model/cluster/scenarios.ts";
import type { Explanation } from "../traces/schema/explanation.ts";
import type {
  SearchStatistics,
  Odds,
  PropertyResult,
  Trace,
  Validation,
  VariantFile,
} from "../traces/schema/documents.ts";
import { parseDocument } from "../traces/schema/read.ts";
import type { History, MemberAlias } from "../traces/logs/history/history.ts";
import { readHistory } from "../traces/logs/ingest/read-files.ts";
import type { LogSource } from "../traces/logs/ingest/read-files.ts";
import type { MachineState } from "../traces/trace/record.ts";
import { evaluateProperties } from "./check/evaluate.ts";
import { verifyTrace } from "./check/replay.ts";
import { computeOdds } from "./check/odds.ts";
import { validateUserProperty, resolveProperties } from "./check/user-files.ts";
import { resolveLimits, silentProgress, createSilentContext } from "./check/search-context.ts";
import type { SearchContext } from "./check/search-context.ts";
import { rejectUnsoundReductions } from "./check/plan.ts";
import { resolveSetup, variantsAndMutants, setupForCheck } from "./check/setup.ts";
import type { SetupOptions } from "./check/setup.ts";
import { explainWithModel } from "./commands/explain.ts";
import { traceExporters } from "./commands/exporters.ts";
import { validateAgainstVariants } from "./commands/validate.ts";
import type { SearchProgress } from "./explore/explore.ts";
import { allProperties, defaultProperties, findInvariant } from "./properties/properties.ts";
import { adaptUserProperty, toEnvironmentView, toMemberView } from "./properties/user-property.ts";
import type { StateView, UserProperty } from "./properties/user-property.ts";
import { unwrap } from "./usage-error.ts";

export type { Budgets, SearchConfig } from "../model/cluster/config.ts";
export type { Explanation } from "../traces/schema/explanation.ts";
export type {
  SearchStatistics,
  Odds,
  PropertyResult,
  ScenarioFile,
} from "../traces/schema/documents.ts";
export type {
  Trace,
  TraceStep,
  Validation,
  VariantFile,
  Verdict,
} from "../traces/schema/documents.ts";
export type { History, MemberAlias } from "../traces/logs/history/history.ts";
export type { LogSource } from "../traces/logs/ingest/read-files.ts";
export type { SetupOptions } from "./check/setup.ts";
export type { SearchProgress } from "./explore/explore.ts";
export type {
  EnvironmentView,
  MemberView,
  StateView,
  UserProperty,
} from "./properties/user-property.ts";
export type {
  VariantInput,
  VariantModule,
  VariantNode,
  VariantResult,
  VariantRules,
} from "./modules/types.ts";
export { exportTrace } from "./commands/export.ts";
export { UsageError } from "./usage-error.ts";

/** For lists and choices, with a sentence each. */
export interface CatalogEntry {
  readonly name: string;
  readonly description: string;
}

const named = ({ name, description }: CatalogEntry): CatalogEntry => ({ name, description });
export const variants: readonly CatalogEntry[] = variantsAndMutants.map(named);
export const scenarios: readonly CatalogEntry[] = namedScenarios.map(named);
export const properties: readonly CatalogEntry[] = allProperties.map(named);
/** The formats that `exportTrace` can write. */
export const exportFormats: readonly CatalogEntry[] = traceExporters.map(named);

/** Rules, start and regime. Absent fields have the defaults of `quorate check`. */
export interface ModelConfig extends SetupOptions {
  /** A name (`variants`), the path of a JSON file, or the contents of one. */
  readonly variant: string | VariantFile;
}

export interface SearchOptions {
  /** Cuts the search after so many states or seconds. */
  readonly maxStates?: number;
  readonly maxSeconds?: number;
  /** Cuts the search when it is aborted: an `AbortSignal`. */
  readonly signal?: { readonly aborted: boolean };
  /** Called a few times a second. */
  readonly onProgress?: (progress: SearchProgress) => void;
}

const runOf = ({ signal, onProgress, ...limits }: SearchOptions): SearchContext => ({
  ...createSilentContext(resolveLimits(limits)),
  progress: { ...silentProgress, show: (_label, progress) => onProgress?.(progress) },
  isInterrupted: () => signal?.aborted === true,
});

export interface CheckOptions extends SearchOptions {
  /** Property names, "safety", "liveness", or your own properties. The default is that of `quorate check`. */
  readonly properties?: readonly (string | UserProperty)[];
}

export interface CheckResult {
  /** In the order of the searches: built-in properties first, then your own. */
  readonly results: readonly PropertyResult[];
  /** The trace that shows a result, by property: a counterexample, a lasso, or a worst case. */
  readonly traces: Readonly<Record<string, Trace>>;
  readonly explorations: readonly SearchStatistics[];
}

/** Explores and evaluates, as `quorate check` does. */
export async function check(
  { variant, ...start }: ModelConfig,
  options: CheckOptions = {},
): Promise<CheckResult> {
  const names = (options.properties ?? []).map((one) => (typeof one === "string" ? one : one.name));
  const setup = setupForCheck(variant, names, start);
  const given = options.properties ?? defaultProperties(setup.regime.network);
  const users = given.flatMap((one, at) =>
    typeof one === "string"
      ? []
      : [adaptUserProperty(validateUserProperty(one, `properties[${at}]`), one.name)],
  );
  const asked = resolveProperties(
    given.filter((one) => typeof one === "string"),
    users,
  );
  rejectUnsoundReductions(asked, setup.regime, start.regime ?? {});
  const traces: Record<string, Trace> = {};
  const keep = (trace: Trace): null => {
    traces[trace.property] = trace;
    return null;
  };
  return { ...(await evaluateProperties(setup, asked, runOf(options), keep)), traces };
}

export interface OddsConfig extends Omit<ModelConfig, "budgets" | "regime"> {
  /**
   * Seconds for which to give the probability of "so long or longer"; default: the length of the incident.
   */
  readonly atLeastSeconds?: readonly number[];
}

/** The exact distribution of the time to a stable leader, on a prompt network. */
export const odds = ({ variant, atLeastSeconds, ...start }: OddsConfig): Odds =>
  computeOdds(resolveSetup(variant, start), { atLeast: atLeastSeconds });

export interface LogOptions {
  /** Names that replace those in the logs. */
  readonly members?: readonly MemberAlias[];
  /** The version of members whose logs do not have it, such as "3.4.9". */
  readonly etcdVersion?: string;
}

/** The logs of etcd's members: paths of files or folders, or texts with a name. */
export async function parseLogs(
  sources: readonly LogSource[],
  { members = [], etcdVersion }: LogOptions = {},
): Promise<History> {
  const version = etcdVersion === undefined ? {} : { version: etcdVersion };
  return unwrap(await readHistory(sources, { members, ...version }));
}

export interface ExplainOptions {
  /** false: without the model's odds of each remedy. Default: true. */
  readonly model?: boolean;
}

/** What happened, why, and what helps: each claim with the file and number of its lines. */
export const explain = async (
  history: History,
  { model = true }: ExplainOptions = {},
): Promise<Explanation> =>
  await Promise.resolve(
    explainWithModel(history, { gain: model, episodes: model }, silentProgress),
  );

export interface ValidateOptions {
  /** A name or a file; default: "auto", the version in the logs. */
  readonly variant?: string;
  /** If the logs do not have it. */
  readonly electionTick?: number;
  readonly maxSeconds?: number;
}

/** Can the variant have produced this history? If not: the first impossible line, and what prevents it. */
export function validate(
  history: History,
  { variant = "auto", maxSeconds = 10, ...options }: ValidateOptions = {},
): { readonly validation: Validation } {
  const endMs = Date.now() + maxSeconds * 1000;
  return {
    validation: validateAgainstVariants(history, { variant, ...options }, () => Date.now() > endMs),
  };
}

/** A trace from its JSON, checked against the schema. */
export const parseTrace = (text: string): Trace => unwrap(parseDocument("quorate-trace", text));

export type ReplayResult =
  /** The first state, and one after each step. */
  | { readonly ok: true; readonly states: readonly StateView[] }
  /** The index of the step that does not fit (-1: something before the first step), and why. */
  | { readonly ok: false; readonly step: number; readonly why: string };

/**
 * Replays a trace in the model: every state, message and log line must fit, and a counterexample must
 * violate its property at the end. Your own property is evaluated if it is given.
 */
export function replay(trace: Trace, property: UserProperty | null = null): ReplayResult {
  const own =
    property === null
      ? null
      : adaptUserProperty(validateUserProperty(property, "the property"), property.name);
  const found = verifyTrace(trace, own ?? findInvariant(trace.property));
  if (!found.ok) return found;
  return { ok: true, states: found.states.map((state) => viewOf(state, trace.members)) };
}

const viewOf = ({ parts, shared }: MachineState, members: Trace["members"]): StateView => ({
  members: parts.map((part) => toMemberView(part, members)),
  environment: toEnvironmentView(shared),
});
