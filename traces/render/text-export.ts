/** Exports a trace as a Markdown report or as etcd log lines. */

import type { Trace, TraceKind } from "../format/documents.ts";
import { summarizeStepRanges, summarizeRoutineSteps } from "./summarize.ts";
import type { StepRangeSummary } from "./summarize.ts";
import { describeTraceConfiguration, buildTraceTimeline, formatTraceTitle } from "./from-trace.ts";
import type { PartialMemberState } from "../format/election-events.ts";
import type { MemberStatesByName, ExecutionTimeline } from "./timeline.ts";
import { escapeMarkdown } from "../util/format.ts";

/** Formats a trace as a numbered list of events, each with its log lines and state changes. */
export function formatTraceAsMarkdown(trace: Trace): string {
  const timeline = buildTraceTimeline(trace);
  const { initial, steps, loop } = timeline;
  let number = 0;
  let lastShown = initial;
  const paragraphs = summarizeStepRanges(timeline).flatMap((summary): readonly string[] => {
    const { kind, firstStep, lastStep, description } = summary;
    const heading = formatCycleHeadings(timeline, firstStep);
    if (kind === "routine") return [...heading, escapeMarkdown(description)];
    number += 1;
    const after = steps[lastStep]?.after ?? lastShown;
    const event = formatEvent(
      timeline,
      summary,
      `**${number}.**${formatTime(timeline, firstStep)}`,
      formatStateChanges(lastShown, after),
    );
    lastShown = after;
    return [...heading, ...event];
  });
  const sections = [
    `# ${escapeMarkdown(formatTraceTitle(trace))}`,
    formatSettings(trace),
    `## ${reasonHeadings[trace.kind]}`,
    escapeMarkdown(trace.reason),
    "## Initial state",
    `State: ${escapeMarkdown(formatStateChanges(new Map(), initial))}`,
    loop === null ? "## Events" : "## Prefix",
    ...(steps.length === 0 ? ["The trace has no steps."] : paragraphs),
  ];
  return `${sections.join("\n\n")}\n`;
}

const reasonHeadings: Readonly<Record<TraceKind, string>> = {
  counterexample: "Violation",
  lasso: "Violation",
  witness: "Worst case",
  walk: "Summary",
};

function formatSettings(trace: Trace): string {
  const members = trace.members.map(({ name, id }) => `${name} ${id}`).join(", ");
  return Object.entries({
    ...describeTraceConfiguration(trace),
    members,
    steps: String(trace.steps.length),
  })
    .map(([name, value]) => `- ${name}: ${escapeMarkdown(value)}`)
    .join("\n");
}

function formatCycleHeadings(timeline: ExecutionTimeline, index: number): readonly string[] {
  const { from, length } = timeline.loop ?? { from: -1, length: 0 };
  if (index === from + length) return ["### Iteration 2"];
  if (index !== from) return [];
  const repeated = `${describeCycle(timeline) ?? ""} Two iterations are shown.`;
  return ["## Cycle", repeated, "### Iteration 1"];
}

function formatEvent(
  timeline: ExecutionTimeline,
  { firstStep, lastStep, description }: StepRangeSummary,
  heading: string,
  stateChanges: string,
): readonly string[] {
  const { steps } = timeline;
  const loggingSteps = steps.slice(firstStep, lastStep + 1).filter(({ lines }) => lines.length > 0);
  const names = [...new Set(loggingSteps.map(({ member }) => member))];
  const log = names.flatMap((name) => [
    `${name}:`,
    ...loggingSteps.flatMap(({ member, lines }) =>
      member === name ? lines.map(({ text }) => `  ${text}`) : [],
    ),
  ]);
  const routineSummary = summarizeRoutineSteps(timeline, firstStep, lastStep);
  return [
    `${heading} ${escapeMarkdown(description)}`,
    ...(log.length === 0 ? [] : [formatCodeBlock(log)]),
    ...(routineSummary === "" ? [] : [`Meanwhile: ${escapeMarkdown(routineSummary)}`]),
    `State: ${escapeMarkdown(stateChanges)}`,
  ];
}

/** Formats the tick and time of a step, or returns "" if the step has no time. */
function formatTime({ steps }: ExecutionTimeline, index: number): string {
  const { tick, timeMs } = steps[index]!;
  return timeMs === null ? "" : ` Tick ${tick} (${(timeMs / 1000).toFixed(1)} s):`;
}

/** Wraps lines in a code fence that is longer than any run of backticks in them. */
function formatCodeBlock(lines: readonly string[]): string {
  const runs = lines.flatMap((line) => line.match(/`+/g) ?? []);
  const fence = "`".repeat(Math.max(3, ...runs.map((run) => run.length + 1)));
  return [fence + "text", ...lines, fence].join("\n");
}

/** Describes how each member's term, last log entry and leader changed between two states. */
function formatStateChanges(before: MemberStatesByName, after: MemberStatesByName): string {
  const formatFields = ({
    up,
    term,
    logTerm,
    index,
    lead,
  }: PartialMemberState): readonly string[] =>
    Object.entries({ term, logterm: logTerm, index, lead: up === false ? "down" : lead }).map(
      ([field, value]) => `${field}: ${value ?? "none"}`,
    );
  const changed = [...after].flatMap(([name, fields]) => {
    const earlier = before.get(name);
    const old = earlier === undefined ? [] : formatFields(earlier);
    const changedFields = formatFields(fields).filter((field) => !old.includes(field));
    return changedFields.length === 0 ? [] : [`${name} (${changedFields.join(", ")})`];
  });
  return changed.length === 0 ? "unchanged" : changed.join(", ");
}

/**
 * Describes how terms grow in each iteration of the cycle, or returns null if there is no cycle.
 */
function describeCycle({ loop, steps, initial }: ExecutionTimeline): string | null {
  if (loop === null) return null;
  const membersAt = (count: number): MemberStatesByName => steps[count - 1]?.after ?? initial;
  const [startStates, endStates] = [membersAt(loop.from), membersAt(loop.from + loop.length)];
  const shifts = [...endStates].map(
    ([name, { term = 0 }]) => term - (startStates.get(name)?.term ?? 0),
  );
  const [shift = 0, ...others] = new Set(shifts);
  const growth = others.length > 0 ? "terms are higher" : `every term is higher by ${shift}`;
  const terms = shift === 0 && others.length === 0 ? "" : `, in which ${growth}`;
  return `Each iteration of ${loop.length} steps returns the cluster to an equivalent state${terms}.`;
}

/**
 * Formats the log output of a trace. Each line is prefixed with the tick and the member's name, as
 * in `tick 12 mn-0: 4bc7141c11bf71da became leader at term 152`.
 */
export const formatTraceAsLogLines = (trace: Trace): string =>
  buildTraceTimeline(trace)
    .steps.flatMap(({ tick, member, lines }) =>
      lines.map(({ text }) => `tick ${tick} ${member}: ${text}\n`),
    )
    .join("");
