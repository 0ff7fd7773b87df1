/**
 * quorate as a library: the questions of the command line, as functions over plain data.
 * Wrong input throws a `UsageError`, whose message says where, what, and how to fix it. Any other error is
 * a bug in quorate. Terms and log positions are numbers, times are ticks of a member unless a name says
 * otherwise, and members are given by name. Nothing is printed or written.
 */

import { scenarios as namedScenarios } from "../model/cluster/scenarios.ts";
import type { Explanation } from "../traces/schema/explanation.ts";
import type {
  Exploration,
  Odds,
  Result,
  Trace,
  Validation,
  VariantFile,
} from "../traces/schema/documents.ts";
import { readDocument } from "../traces/schema/read.ts";
import type { History, MemberName } from "../traces/logs/history/history.ts";
import { readHistory } from "../traces/logs/ingest/read-files.ts";
import type { LogSource } from "../traces/logs/ingest/read-files.ts";
import type { MachineState } from "../traces/trace/record.ts";
import { evaluateAll } from "./check/evaluate.ts";
import { replayed } from "./check/replay.ts";
import { oddsOf } from "./check/odds.ts";
import { checkedProperty, propertiesNamed } from "./check/user-files.ts";
import { limitsOf, silent, silentRun } from "./check/search-context.ts";
import type { SearchRun } from "./check/search-context.ts";
import { refuseReductions } from "./check/plan.ts";
import { setupOf, variantsAndMutants, setupForCheck } from "./check/setup.ts";
import type { SetupOptions } from "./check/setup.ts";
import { explanationOf } from "./commands/explain.ts";
import { exporters } from "./commands/exporters.ts";
import { validationOf } from "./commands/validate.ts";
import type { SearchProgress } from "./explore/explore.ts";
import { allProperties, defaultProperties, propertyNamed } from "./properties/properties.ts";
import { adapted, environmentView, memberView } from "./properties/user-property.ts";
import type { StateView, UserProperty } from "./properties/user-property.ts";
import { valid } from "./usage-error.ts";

export type { Budgets, Regime } from "../model/cluster/config.ts";
export type { Explanation } from "../traces/schema/explanation.ts";
export type { Exploration, Odds, Result, ScenarioFile } from "../traces/schema/documents.ts";
export type {
  Trace,
  TraceStep,
  Validation,
  VariantFile,
  Verdict,
} from "../traces/schema/documents.ts";
export type { History, MemberName } from "../traces/logs/history/history.ts";
export type { LogSource } from "../traces/logs/ingest/read-files.ts";
export type { SetupOptions } from "./check/setup.ts";
export type { SearchProgress } from "./explore/explore.ts";
export type {
  EnvironmentView,
  MemberView,
  StateView,
  UserProperty,
} from "./properties/user-property.ts";
export { exportTrace } from "./commands/export.ts";
export { UsageError } from "./usage-error.ts";

/** For lists and choices, with a sentence each. */
export interface Named {
  readonly name: string;
  readonly description: string;
}

const named = ({ name, description }: Named): Named => ({ name, description });
export const variants: readonly Named[] = variantsAndMutants.map(named);
export const scenarios: readonly Named[] = namedScenarios.map(named);
export const properties: readonly Named[] = allProperties.map(named);
/** The formats that `exportTrace` can write. */
export const exportFormats: readonly Named[] = exporters.map(named);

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

const runOf = ({ signal, onProgress, ...limits }: SearchOptions): SearchRun => ({
  ...silentRun(limitsOf(limits)),
  progress: { ...silent, show: (_label, progress) => onProgress?.(progress) },
  isInterrupted: () => signal?.aborted === true,
});

export interface CheckOptions extends SearchOptions {
  /** Property names, "safety", "liveness", or your own properties. The default is that of `quorate check`. */
  readonly properties?: readonly (string | UserProperty)[];
}

export interface CheckResult {
  /** In the order of the searches: built-in properties first, then your own. */
  readonly results: readonly Result[];
  /** The trace that shows a result, by property: a counterexample, a lasso, or a worst case. */
  readonly traces: Readonly<Record<string, Trace>>;
  readonly explorations: readonly Exploration[];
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
    typeof one === "string" ? [] : [adapted(checkedProperty(one, `properties[${at}]`), one.name)],
  );
  const asked = propertiesNamed(
    given.filter((one) => typeof one === "string"),
    users,
  );
  refuseReductions(asked, setup.regime, start.regime ?? {});
  const traces: Record<string, Trace> = {};
  const keep = (trace: Trace): null => {
    traces[trace.property] = trace;
    return null;
  };
  return { ...(await evaluateAll(setup, asked, runOf(options), keep)), traces };
}

export interface OddsAsked extends Omit<ModelConfig, "budgets" | "regime"> {
  /**
   * Seconds for which to give the probability of "so long or longer"; default: the length of the incident.
   */
  readonly atLeastSeconds?: readonly number[];
}

/** The exact distribution of the time to a stable leader, on a prompt network. */
export const odds = ({ variant, atLeastSeconds, ...start }: OddsAsked): Odds =>
  oddsOf(setupOf(variant, start), { atLeast: atLeastSeconds });

export interface LogOptions {
  /** Names that replace those in the logs. */
  readonly members?: readonly MemberName[];
  /** The version of members whose logs do not have it, such as "3.4.9". */
  readonly etcdVersion?: string;
}

/** The logs of etcd's members: paths of files or folders, or texts with a name. */
export async function parseLogs(
  sources: readonly LogSource[],
  { members = [], etcdVersion }: LogOptions = {},
): Promise<History> {
  const version = etcdVersion === undefined ? {} : { version: etcdVersion };
  return valid(await readHistory(sources, { members, ...version }));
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
  await Promise.resolve(explanationOf(history, { gain: model, episodes: model }, silent));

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
  return { validation: validationOf(history, { variant, ...options }, () => Date.now() > endMs) };
}

/** A trace from its JSON, checked against the schema. */
export const parseTrace = (text: string): Trace => valid(readDocument("quorate-trace", text));

export type Replayed =
  /** The first state, and one after each step. */
  | { readonly ok: true; readonly states: readonly StateView[] }
  /** The index of the step that does not fit (-1: something before the first step), and why. */
  | { readonly ok: false; readonly step: number; readonly why: string };

/**
 * Replays a trace in the model: every state, message and log line must fit, and a counterexample must
 * violate its property at the end. Your own property is evaluated if it is given.
 */
export function replay(trace: Trace, property: UserProperty | null = null): Replayed {
  const own =
    property === null ? null : adapted(checkedProperty(property, "the property"), property.name);
  const found = replayed(trace, own ?? propertyNamed(trace.property));
  if (!found.ok) return found;
  return { ok: true, states: found.states.map((state) => viewOf(state, trace.members)) };
}

const viewOf = ({ parts, shared }: MachineState, members: Trace["members"]): StateView => ({
  members: parts.map((part) => memberView(part, members)),
  environment: environmentView(shared),
});
