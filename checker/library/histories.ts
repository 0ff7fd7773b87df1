/**
 * The library's functions that analyze what real servers and their clients recorded.
 *
 * `incident` explains an outage from etcd's logs, `validate` checks Raft's invariants on such logs, and
 * `validateHistories` checks Jepsen histories for linearizability. Each validates its arguments, and
 * then runs the same analysis as the command line.
 */

import type { Trace } from "#traces/format/documents.ts";
import type { LogValidationReport } from "#traces/format/validation-report.ts";
import type { ScenarioFile } from "#traces/format/input-files.ts";
import {
  searchLimitOptionSchemas,
  modelOptionSchemas,
} from "#checker/model-check/options/schema.ts";
import type { IncidentReport } from "#checker/analysis/incident/schema.ts";
import type { MemberAlias } from "#checker/analysis/logs/history/history.ts";
import type { LinearizabilityReport } from "#checker/analysis/jepsen/schema.ts";
import { dataTypeNames } from "#checker/analysis/jepsen/data-type-names.ts";
import {
  classifyFiles,
  isSkippedFile,
  readClientHistory,
} from "#checker/analysis/jepsen/client-files.ts";
import type { HistoryReadingOptions } from "#checker/analysis/jepsen/client-history.ts";
import { checkLinearizability } from "#checker/analysis/jepsen/linearizability.ts";
import { readLogs } from "#checker/analysis/logs/parse/read-logs.ts";
import {
  defaultMaxSeconds,
  startLimits,
  type SearchLimitOptions,
} from "#checker/core/default-limits.ts";
import { createLocalExecutor } from "#checker/model-check/check/executors/this-thread.ts";
import { createOptionsValidator } from "#checker/model-check/options/options-validator.ts";
import type { AnalysisOptions } from "#checker/analysis/incident/explain/analysis.ts";
import { compareMitigations, explainIncident } from "#checker/analysis/incident/incident.ts";
import { listTraces } from "#checker/analysis/incident/report/traces.ts";
import { toScenarioFile } from "#traces/format/scenario-file.ts";
import { isUnreadByInvariants } from "#checker/analysis/incident/invariants/unread-lines.ts";
import { validateLogs } from "#checker/analysis/incident/invariants/validate.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { withEvents } from "#traces/render/counterexample.ts";
import type { LogSource } from "#traces/files/sources.ts";
import { stringSchema } from "./arguments.ts";
import { quorateVersion } from "#traces/util/version.ts";
import { hideLocalPaths } from "#traces/util/files.ts";

/** How to read server logs. */
export interface LogOptions {
  /** Names for the members that the logs identify only by ID. */
  readonly members?: readonly MemberAlias[];
  /** The election timeout in ticks, if the logs do not state it. */
  readonly electionTick?: number;
  /** The time limit in seconds. What is not decided by then is "unknown". Default: 60. */
  readonly maxSeconds?: number;
}

function assertLogSources(sources: readonly LogSource[], caller: string): void {
  const items = {
    type: ["string", "object"],
    required: ["name"],
    properties: { name: stringSchema, text: stringSchema },
  };
  createOptionsValidator(caller, { sources: { type: "array", items } }, ["sources"])({ sources });
  const i = sources.findIndex(
    (source) => typeof source !== "string" && !("text" in source || "chunks" in source),
  );
  if (i >= 0) throw new UsageError(`${caller}: sources[${i}]: missing required field "text".`);
}

const logOptionSchemas = {
  members: {
    type: "array",
    items: { type: "object", required: ["name", "id"], additionalProperties: stringSchema },
  },
  electionTick: modelOptionSchemas.electionTick,
  maxSeconds: searchLimitOptionSchemas.maxSeconds,
};

/** The options of {@link incident}. `heartbeatInterval` is in milliseconds. */
export interface IncidentOptions extends LogOptions, AnalysisOptions {}

/** The result of {@link incident}. */
export interface IncidentResult {
  /** What `quorate incident --no-out --format json` prints. */
  readonly report: IncidentReport;
  /**
   * The traces that were found: "trace" matches the logs, "prevote" is the worst case with PreVote,
   * and "livelock-ID-N" is a livelock of the row with that ID.
   */
  readonly traces: Readonly<Record<string, Trace>>;
  /** The state at the start of the outage, for {@link check}, or null if no mitigation was checked. */
  readonly scenario: ScenarioFile | null;
}

const validateIncidentOptions = createOptionsValidator("options", {
  ...logOptionSchemas,
  outage: { type: "integer", minimum: 1 },
  heartbeatInterval: modelOptionSchemas.heartbeatInterval,
});

/**
 * Finds out why a cluster had no leader, and what would have helped, like `quorate
 * incident`.
 *
 * @param sources - The logs of one cluster: paths of files or directories, or `{ name, text }` objects.
 * @throws {@link UsageError} if an option is invalid, or the sources are unreadable or are not logs.
 * @example
 * ```ts
 * const { report, traces } = await incident(["logs/"]);
 * console.log(report.title, report.fixes, report.steps, traces["trace"]?.steps.length);
 * ```
 */
export async function incident(
  sources: readonly LogSource[],
  options: IncidentOptions = {},
): Promise<IncidentResult> {
  const settings = validateIncidentOptions(options);
  assertLogSources(sources, "incident");
  const history = await readLogs(sources, { members: settings.members ?? [] });
  const limits = startLimits({ maxSeconds: settings.maxSeconds ?? defaultMaxSeconds });
  const explained = await explainIncident(history, settings, limits);
  const result = await compareMitigations(
    explained,
    createLocalExecutor({ deadlineMs: limits.options.deadlineMs }),
  );

  const [unchanged] = result.mitigations;
  const traces = [...listTraces(result)].map(([name, trace]) => [name, withEvents(trace)] as const);
  return {
    report: result.report,
    traces: Object.fromEntries(traces),
    scenario: unchanged === undefined ? null : toScenarioFile(unchanged.scenario),
  };
}

/** The options of {@link validate}. */
export type ValidateOptions = Pick<LogOptions, "members">;

const validateValidationOptions = createOptionsValidator("options", {
  members: logOptionSchemas.members,
});

/**
 * Checks Raft's invariants on the lines of server logs, like `quorate validate`.
 *
 * @param sources - As for {@link incident}.
 * @returns The report, in which each violation has the lines that prove it.
 * @throws {@link UsageError} if an option is invalid, or the sources are unreadable or are not logs.
 * @example
 * ```ts
 * const { verdict, violations } = await validate(["logs/"]);
 * ```
 */
export async function validate(
  sources: readonly LogSource[],
  options: ValidateOptions = {},
): Promise<LogValidationReport> {
  const { members = [] } = validateValidationOptions(options);
  assertLogSources(sources, "validate");
  return validateLogs(await readLogs(sources, { members, isUnread: isUnreadByInvariants }));
}

/**
 * Checks whether Jepsen histories are linearizable, like `quorate validate`.
 *
 * @param sources - Paths of files or directories, or `{ name, text }` objects. Each holds a history
 *   in EDN, JSON or Jepsen's text log.
 * @param options - How to read each history, and its limits. The default is 60 seconds.
 * @returns A verdict for each history. A violation is a result, not an error.
 * @throws {@link UsageError} if a history cannot be read, does not fit in memory, is malformed, or
 *   has an operation that its data type lacks.
 * @example
 * ```ts
 * const { histories } = await validateHistories(["history.edn"]);
 * console.log(histories[0].verdict, histories[0].violations[0]?.possibleValues);
 * ```
 */
export async function validateHistories(
  sources: readonly LogSource[],
  options: SearchLimitOptions & HistoryReadingOptions = {},
): Promise<LinearizabilityReport> {
  assertLogSources(sources, "validateHistories");
  const settings = validateHistoryOptions(options);
  const files = await classifyFiles(sources);
  const skipped = files.filter(isSkippedFile).map(({ name }) => name);
  if (skipped.length === files.length) throw new UsageError("sources: found no Jepsen history.");
  const histories = [];
  for (const file of files) {
    if (isSkippedFile(file)) continue;
    const history = await readClientHistory(file, settings);
    histories.push(checkLinearizability(history, startLimits(settings)));
  }
  const paths = files.map(({ name }) => name);
  return hideLocalPaths(
    { format: "quorate-linearizability", version: 2, quorateVersion, histories, skipped },
    paths,
  );
}

const validateHistoryOptions = createOptionsValidator("options", {
  ...searchLimitOptionSchemas,
  dataType: { enum: dataTypeNames },
  independent: { type: "boolean" },
  initialValue: stringSchema,
});
