/**
 * Defines a *check request*: a variant, and the options with which to check it. Each request
 * becomes one row of the output, whether it comes from the command line, a script or the analysis
 * of an incident. For example,
 *
 *     check etcd-3.4 etcd-3.6 --members 3,5
 *
 * makes four requests, of which the first has the label "etcd-3.4 / members=3".
 */

import { difference, intersection, isString, omit, partition, pick } from "es-toolkit";

import type { Property } from "#checker/core/properties/properties.ts";
import { loadProperties } from "#checker/model-check/options/property-files.ts";
import { rejectDuplicate } from "#checker/model-check/options/scenario-members.ts";
import {
  clusterOptionNames,
  scenarioOptionNames,
  timerOptionNames,
} from "#checker/model-check/options/schema.ts";
import {
  resolveScenario,
  resolveTimedScenario,
  withPreVote,
} from "#checker/model-check/options/setup.ts";
import {
  readTimelineCases,
  type TimelineCase,
} from "#checker/model-check/options/timeline/read-timeline.ts";
import { roundUpToTicks } from "#checker/model-check/options/timers.ts";
import { isModulePath } from "#checker/model-check/modules/loading/compile.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import { parseDurationMs } from "#traces/util/duration.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";
import { formatTicks } from "./bounds.ts";
import {
  describeOptions,
  convertSettingsToOptions,
  validateCheckOptions,
  type CheckRequestOptions,
} from "./check-options.ts";
import { readSingleTimelineCase, selectTimelineProperties } from "./timeline-request.ts";

export interface CheckRequest {
  readonly variant: RaftVariant;
  readonly options: Omit<CheckRequestOptions, "properties" | "maxRounds">;
  /** The properties and groups that the user has named. If there are none, the usual ones are checked. */
  readonly named: readonly string[];
  /** The named properties that the user has written, as opposed to built-in ones. */
  readonly customProperties: readonly Property[];
  /** The name of the row: the variant, followed by the options in which the rows differ. */
  readonly label: string;
  /** What the user has changed in the model for all rows, such as ["members=5", "crashes=1"]. */
  readonly changes: readonly string[];
  /** Whether it is one row of several. That changes what is shown and drawn, but not what is checked. */
  readonly isCompared: boolean;
  /** Whether it is a row after the first. A simulation of such a row saves no trace. */
  readonly isLaterRow?: boolean;
  /** If the scenario file has a timeline, `options.scenario` has only the initial cluster, and this has the rest. */
  readonly timeline?: TimelineCase;
}

/** Tests whether a request is limited to one scenario. Any other request gets the whole suite. */
export const isAboutOneScenario = ({ options }: CheckRequest): boolean =>
  scenarioOptionNames.some((name) => options[name] !== undefined);

/**
 * @param chosenCase - For a scenario file with a timeline, the values to take from its lists.
 * @throws UsageError if an option is invalid, or a file with properties cannot be loaded.
 */
export function createCheckRequest(
  given: RaftVariant,
  givenOptions: CheckRequestOptions = {},
  chosenCase?: TimelineCase,
): CheckRequest {
  const {
    properties = [],
    maxRounds,
    ...others
  } = convertSettingsToOptions(validateCheckOptions(givenOptions));
  const timeline = chosenCase ?? readSingleTimelineCase(others);
  const options = timeline ? { ...others, scenario: timeline.scenario } : others;
  const variant = withPreVote(given, options.preVote);

  const [names, custom] = partition(properties, (each) => isString(each) && !isModulePath(each));
  const customProperties = loadProperties(custom);
  const named = [...names.filter(isString), ...customProperties.map(({ name }) => name)];
  if (maxRounds !== undefined) named.push(`ElectionRounds:${maxRounds}`);

  const changes = listChanges(options, givenOptions);
  return {
    variant,
    options,
    named: timeline ? selectTimelineProperties(timeline, named, options) : named,
    ...(timeline && { timeline }),
    customProperties,
    label: variant.name,
    changes,
    isCompared: false,
  };
}

/** Returns a copy of a request with other options for its model. */
export const withOptions = (
  request: CheckRequest,
  options: CheckRequest["options"],
): CheckRequest => ({
  ...request,
  options,
  changes: listChanges(options, options),
});

/**
 * Returns a request for each combination of a variant and one entry of `varied`.
 *
 * @param shared - The options of all rows.
 * @param varied - The options that set the rows of a variant apart, such as [{ members: 3 }, {
 *   members: 5 }].
 * @throws UsageError if an option is invalid, or two rows would have the same label.
 */
export function listCheckRequests(
  variants: readonly RaftVariant[],
  shared: CheckRequestOptions,
  varied: readonly CheckRequestOptions[] = [{}],
): CheckRequest[] {
  const rows = variants.flatMap((variant) =>
    varied.flatMap((own) => {
      const options = validateCheckOptions({ ...shared, ...own });
      const cases = readTimelineCases(options);
      return (cases.length > 0 ? cases : [undefined]).map((timeline) => ({
        variant,
        own,
        request: createCheckRequest(variant, options, timeline),
      }));
    }),
  );
  // The headline states the options that all rows share. Each label has only the rest.
  const changes = rows.map(({ request }) => request.changes).reduce((a, b) => intersection(a, b));
  const requests = rows.map(({ variant, own, request }, i) => {
    const distinct = [
      ...describeOptions(pick(own, ["scenario", "latency", "maxRounds"])),
      ...difference(request.changes, changes),
      ...Object.entries(request.timeline?.choices ?? {}).map((choice) => choice.join("=")),
    ];
    const label = [variant.name, ...distinct].join(" / ");
    return { ...request, label, changes, isCompared: rows.length > 1, isLaterRow: i > 0 };
  });
  rejectDuplicate(
    requests.map(({ label }) => label),
    "the row",
  );
  return requests;
}

/** Describes what the user has changed in the model, as in ["members=5", "crashes=1"]. */
function listChanges(options: CheckRequestOptions, given: CheckRequestOptions): string[] {
  const modelOptions = pick(given, [...clusterOptionNames, ...scenarioOptionNames]);
  const { tickMs, pauseTicks } = resolveTimedScenario(options);
  const changes = describeOptions(omit(modelOptions, ["scenario", ...timerOptionNames]), {
    delay: describeRounding(options.delay, tickMs),
    pauseTicks: describeRounding(options.pauseTicks, tickMs),
  });
  // A verdict about a stall means nothing without the stall's length, so state it even if it comes
  // from the scenario.
  if (pauseTicks !== undefined && options.pauseTicks === undefined)
    changes.push(`a stall of ${formatTicks(pauseTicks, tickMs)}`);
  return [...changes, ...describeTimers(options)];
}

/** Returns " (2 ticks)" for 200ms, " (rounded up to 2 ticks of 100ms)" for 150ms, and "" for no duration. */
function describeRounding(duration: CheckRequestOptions["delay"], tickMs: number): string {
  if (!isString(duration) || duration === "sync" || duration === "async") return "";
  const ticks = roundUpToTicks(duration, tickMs);
  const count = formatCountWithNoun(ticks, "tick");
  const isExact = ticks * tickMs === (parseDurationMs(duration, "ms") ?? 0);
  return ` (${isExact ? count : `rounded up to ${count} of ${tickMs}ms`})`;
}

/** States both timers if the user has given either, because a reader may expect another value of the other. */
function describeTimers(options: CheckRequestOptions): string[] {
  if (timerOptionNames.every((name) => options[name] === undefined)) return [];
  const scenario = resolveScenario(options.scenario ?? "rejoin");
  const { tickMs, electionTick } = resolveTimedScenario(options);

  const heartbeat = `heartbeat-interval=${tickMs}ms`;
  const actualMs = electionTick * tickMs;
  if (options.electionTick !== undefined)
    return [heartbeat, `election-tick=${electionTick} (${actualMs}ms)`];

  const { electionTimeout = scenario.electionTick * scenario.tickMs } = options;
  const rounding = actualMs === electionTimeout ? "" : ` (${actualMs}ms in whole ticks)`;
  return [heartbeat, `election-timeout=${electionTimeout}ms${rounding}`];
}
