/** A report for people and for continuous integration, and its exit code. */

import { join } from "node:path";

import type { Scenario } from "../../model/cluster/scenarios.ts";
import { wrapped } from "../../traces/explain/text.ts";
import type { Exploration, Report, Result, Trace, Verdict } from "../../traces/formats/document.ts";
import { same } from "../../traces/formats/parse-json.ts";
import { narrate } from "../../traces/trace/narrate.ts";
import { storyOfTrace } from "../../traces/trace/tell.ts";
import { answerElsewhere, networkText, timingText } from "../check/network.ts";
import { progressPropertyNamed } from "../properties/properties.ts";
import { UsageError, commandHint } from "../usage-error.ts";
import { colours } from "./terminal.ts";

export type Expectations = ReadonlyMap<string, Verdict>;

const verdicts: readonly Verdict[] = ["holds", "violated", "unknown"];

/** Parses `NAME=verdict` (`--expect`) for the given properties. */
export function expectationsOf(given: readonly string[], asked: readonly string[]): Expectations {
  return new Map(
    given.map((text) => {
      const at = text.lastIndexOf("=");
      const [name, said] = [text.slice(0, at), text.slice(at + 1)];
      const verdict = verdicts.find((one) => one === said);
      if (at < 1 || verdict === undefined) {
        throw new UsageError(`--expect ${text}: give NAME=VERDICT, a verdict being ${verdicts.join(", ")}.`);
      }
      if (!asked.includes(name)) {
        throw new UsageError(
          `--expect ${text}: "${name}" is not among the properties asked for: ${asked.join(", ")}.`,
        );
      }
      return [name, verdict];
    }),
  );
}

export const withExpectations = <One extends Result>(
  results: readonly One[],
  expectations: Expectations,
): readonly One[] =>
  results.map((result) => {
    const expected = expectations.get(result.property);
    return expected === undefined ? result : { ...result, expected };
  });

/** A result without an expectation must hold. */
const isAsExpected = ({ verdict, expected }: Result): boolean => verdict === (expected ?? "holds");

/** 0: all as expected; 1: something is not; 3: nothing is wrong so far, but something was cut. */
export function exitCodeOf(results: readonly Result[]): 0 | 1 | 3 {
  const wrong = results.filter((result) => !isAsExpected(result));
  if (wrong.length === 0) return 0;
  return wrong.every(({ verdict }) => verdict === "unknown") ? 3 : 1;
}

const countsOf = (results: readonly Result[]): string => {
  const count = (verdict: Verdict): number => results.filter((result) => result.verdict === verdict).length;
  const [holding, violated, cut] = [count("holds"), count("violated"), count("unknown")];
  if (results.length > 1 && holding === results.length) return `all ${holding} hold`;
  return `${holding} hold, ${violated} violated, ${cut} unknown`;
};

/* Text for people: the verdicts, the story of what is violated, and how to open it. */

export interface TextOptions {
  /** Also what each search saw, and which bounds it reached. */
  readonly verbose?: boolean;
  /** They tell the story of a violation. */
  readonly traces?: readonly Trace[];
  /** By the name of the variant. */
  readonly scenarios?: ReadonlyMap<string, Scenario>;
}

export function linesOf(
  { results, explorations, run }: Report,
  folder: string | null,
  { verbose = false, traces = [], scenarios = new Map() }: TextOptions = {},
): readonly string[] {
  const seconds = typeof run?.["elapsedMs"] === "number" ? `, ${(run["elapsedMs"] / 1000).toFixed(1)} s` : "";
  const states = explorations.reduce((sum, one) => sum + one.states, 0);
  const stopped = explorations.filter(({ stopReason }) => stopReason !== null);
  const isTold = folder === null && traces.some(({ property }) => results.some(isViolationOf(property)));
  return [
    ...groupsOf(results).flatMap((group) => [...groupLines(group, folder, { verbose, traces, scenarios }), ""]),
    ...(verbose ? explorations.flatMap(explorationLines) : stopped.map(stoppedLine)),
    ...(stopped.length > 0 && results.some(({ verdict, network }) => verdict === "unknown" && network.delay !== "sync")
      ? ["With instant messages (--network sync) there are far fewer states."]
      : []),
    `${countsOf(results)}; ${grouped(states)} states${seconds}`,
    ...(isTold ? ["To step through a violation, add: --out traces-out"] : []),
  ];
}

const isViolationOf = (name: string) => ({ property, verdict }: Result): boolean =>
  property === name && verdict === "violated";

/** Begins with the network and the timing. A note that several results share is printed once. */
function groupLines(
  group: readonly Result[],
  folder: string | null,
  { verbose, traces, scenarios }: Required<TextOptions>,
): readonly string[] {
  const [first] = group;
  if (first === undefined) return [];
  const { variant, scenario, network } = first;
  const timing = scenarios.get(variant);
  const told = new Set<string>();
  const stories = new Map<string, string>();
  const storyOf = (trace: Trace): readonly string[] => {
    const lines = storyLines(trace);
    const before = stories.get(lines.join());
    stories.set(lines.join(), before ?? trace.property);
    return before === undefined ? lines : [`The same happens as for ${before}.`];
  };
  const isTimed = timing !== undefined && network.timers !== "free";
  const elsewhere = timing === undefined ? null : answerElsewhere(group, timing);
  return [
    colours.bold([variant, scenario, networkText(first), ...(isTimed ? [timingText(timing)] : [])].join(", ")),
    ...group.flatMap((result) => {
      const isViolated = result.verdict === "violated";
      const trace = traces.find((one) => one.variant === variant && one.property === result.property);
      const notes = (result.notes ?? []).filter(
        (note) => !told.has(note) && (verbose || !isViolated || !note.startsWith("fairness")),
      );
      notes.forEach((note) => told.add(note));
      const says = result.verdict === "holds" ? progressPropertyNamed(result.property)?.description : undefined;
      const meaning = says === undefined || result.reason !== undefined ? {} : { reason: asClause(says) };
      return resultLines({ ...result, ...meaning, notes }, folder, isViolated && trace ? storyOf(trace) : []);
    }),
    ...(elsewhere === null ? [] : wrapped(elsewhere, "  ", "  ", columns)),
  ];
}

/** Without its capital letter and its full stop. */
const asClause = (sentence: string): string =>
  sentence.charAt(0).toLowerCase() + sentence.slice(1).replace(/\.$/, "");

/** The results of one variant on one network, in order; each property once. */
function groupsOf(results: readonly Result[]): readonly (readonly Result[])[] {
  const groups: Result[][] = [];
  for (const result of results) {
    const group = groups.at(-1);
    const isSame = group?.every(
      ({ property, variant, network }) =>
        property !== result.property && variant === result.variant && same(network, result.network),
    );
    if (isSame === true) group?.push(result);
    else groups.push([result]);
  }
  return groups;
}

/** Of text that is broken into lines. */
const columns = 80;

const grouped = (value: number): string => value.toLocaleString("en");

const stoppedLine = ({ variant, states, stopReason, frontier }: Exploration): string =>
  colours.yellow(`${variant}: cut by ${stopReason} after ${grouped(states)} states, with ${grouped(frontier ?? 0)} left to expand`);

/** Bounds that belong to the regime: steps that they refuse are not part of the question. */
const assumptions = ["skew", "delay"];

/** What a search saw. */
function explorationLines(exploration: Exploration): readonly string[] {
  const { variant, scenario = "", states, transitions, depth, boundHits, actions, stopReason, endedEarly } = exploration;
  const refused = (isAssumed: boolean): string =>
    Object.entries(boundHits)
      .filter(([name, count]) => count > 0 && assumptions.includes(name) === isAssumed)
      .map(([name, count]) => `${name} ${grouped(count)}`)
      .join(", ");
  const [byRegime, byBounds] = [refused(true), refused(false)];
  const never = Object.keys(actions).filter((kind) => actions[kind] === 0);
  return [
    `search of ${variant}, ${scenario}: ${grouped(states)} states, ${grouped(transitions)} transitions, depth ${depth}`,
    ...(endedEarly === true ? ["  stopped there, as every property is violated"] : []),
    ...(byRegime === "" ? [] : [`  steps that the network and clocks rule out: ${byRegime}`]),
    ...(byBounds === "" ? [] : [`  steps refused by a bound: ${byBounds}`]),
    ...(endedEarly === true || never.length === 0 ? [] : [`  actions never taken: ${never.join(", ")}`]),
    ...(stopReason === null ? [] : [`  ${stoppedLine(exploration)}`]),
  ];
}

/** `more`: further lines about the result. */
export function resultLines(
  result: Result,
  folder: string | null,
  more: readonly string[] = [],
): readonly string[] {
  const { property, verdict, reason, depth, trace, expected, notes = [] } = result;
  const paint = isAsExpected(result) ? colours.green : verdict === "unknown" ? colours.yellow : colours.red;
  const steps = depth === undefined || verdict !== "violated" ? "" : ` after ${depth} steps`;
  const why = reason === undefined ? "" : `: ${reason}`;
  const asked =
    expected === undefined ? "" : isAsExpected(result) ? " (as expected)" : ` (expected: ${expected})`;
  const path = trace === undefined || folder === null ? null : join(folder, trace);
  const head = (word: string): string => `  ${property.padEnd(24)} ${word}${steps}`;
  const fits = reason === undefined || `${head(verdict)}${why}${asked}`.length <= columns;
  return [
    `${head(paint(verdict))}${fits ? why + asked : `${asked}:`}`,
    ...(fits ? [] : wrapped(reason, "    ", "    ", columns)),
    ...notes.flatMap((note) => wrapped(`note: ${note}`, "    ", "      ", columns)),
    ...more.map((line) => `    ${line}`),
    ...(path === null || verdict !== "violated"
      ? []
      : [`    Step through it: ${commandHint(`export ${path} --to html > story.html`)}`]),
  ];
}

/** More events are left out in the middle. */
const toldMax = 8;

/** What leads to a violation, an event a line; of a lasso, how it is reached, and what then repeats. */
function storyLines(trace: Trace): readonly string[] {
  const story = storyOfTrace(trace);
  const { from, lap } = story.loop ?? { from: story.moments.length, lap: 0 };
  const events = narrate(story).filter(({ kind, at }) => kind === "event" && at < from + lap);
  // Where timers are free, ticks tell no time, and each event counts.
  const isTimeless = trace.network.timers === "free";
  const told = events.map(({ at, says }, position) => {
    const [first = ""] = says.split("; ");
    const seconds = ((story.moments[at]?.atMs ?? 0) / 1000).toFixed(1);
    const heading = isTimeless ? `${position + 1}.` : `${seconds} s`;
    return { isRepeated: at >= from, lines: wrapped(`${heading.padStart(7)}  ${first.replace(/\.$/, "")}`, "", " ".repeat(9), columns - 4) };
  });
  const [stem, cycle] = [told.filter((one) => !one.isRepeated), told.filter((one) => one.isRepeated)];
  const textOf = (some: typeof told, most: number): readonly string[] => {
    const left = some.length - most;
    const shown = left < 2 ? some : [...some.slice(0, 1), ...some.slice(left + 1)];
    const lines = shown.map((one) => one.lines);
    return (left < 2 ? lines : [...lines.slice(0, 1), [`         … ${left} more events …`], ...lines.slice(1)]).flat();
  };
  if (story.loop === null) return textOf(stem, isTimeless ? stem.length : toldMax);
  if (cycle.length === 0) return [...textOf(stem, toldMax), "Then only time passes, for ever."];
  return [...textOf(stem, toldMax / 2), "This then repeats for ever:", ...textOf(cycle, toldMax)];
}

/* JUnit XML for continuous integration: one test case for each property. */

export function junitOf({ results }: Report): string {
  const failed = results.filter((result) => !isAsExpected(result)).length;
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites tests="${results.length}" failures="${failed}">`,
    `  <testsuite name="quorate" tests="${results.length}" failures="${failed}">`,
    ...results.flatMap(testCase),
    "  </testsuite>",
    "</testsuites>",
  ].join("\n");
}

function testCase(result: Result): readonly string[] {
  const where = escaped(`${result.variant}.${result.scenario}`);
  const start = `    <testcase classname="${where}" name="${escaped(result.property)}"`;
  if (isAsExpected(result)) return [`${start}/>`];
  const said = escaped(`${result.verdict}${result.reason === undefined ? "" : `: ${result.reason}`}`);
  return [`${start}>`, `      <failure message="${said}"/>`, "    </testcase>"];
}

/**
 * XML 1.0 does not allow some characters at all, even escaped. Line endings must be escaped, or readers
 * would turn them into spaces.
 */
const escaped = (text: string): string =>
  text
    .replaceAll(/[^\t\n\r\u0020-\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/gu, "?")
    .replaceAll(/[&<>"\t\n\r]/g, (character) => `&#${character.charCodeAt(0)};`);

/* Annotations for GitHub Actions: one for each result that is not as expected. */

/** Errors for wrong results, warnings for cut ones, and a notice with the sum. */
export function githubOf({ results }: Report): string {
  const wrong = results.filter((result) => !isAsExpected(result));
  const sum = `${countsOf(results)}; ${wrong.length} not as expected`;
  return [...wrong.map(annotation), `::notice title=quorate::${escapedData(sum)}`].join("\n");
}

function annotation(result: Result): string {
  const { variant, scenario, property, verdict, reason, expected, depth, trace } = result;
  const title = `quorate: ${property} ${verdict} (${variant}, ${scenario})`;
  const said = [
    `${property} is ${verdict}${depth === undefined ? "" : ` after ${depth} steps`}`,
    ...(reason === undefined ? [] : [reason]),
    ...(expected === undefined ? [] : [`expected: ${expected}`]),
    ...(trace === undefined ? [] : [`trace: ${trace}`]),
  ];
  // A comma or a colon would end the title.
  const escapedTitle = escapedData(title).replaceAll(":", "%3A").replaceAll(",", "%2C");
  return `::${verdict === "unknown" ? "warning" : "error"} title=${escapedTitle}::${escapedData(said.join("\n"))}`;
}

const escapedData = (text: string): string =>
  text.replaceAll("%", "%25").replaceAll("\r", "%0D").replaceAll("\n", "%0A");
