/** Exports a trace as a Markdown narrative or as etcd log lines. */

import type { Trace, TraceKind } from "../schema/documents.ts";
import { narrate, summarizeQuietSteps } from "./narrate.ts";
import type { NarratedPassage } from "./narrate.ts";
import { describeModel, buildTraceTimeline, formatTraceTitle } from "./build.ts";
import type { PartialMemberState } from "../logs/history/raft-events.ts";
import type { MemberStatesByName, Timeline } from "./timeline.ts";

export function exportMarkdown(trace: Trace): string {
  const timeline = buildTraceTimeline(trace);
  const { initial, moments, loop } = timeline;
  let number = 0;
  let recorded = initial;
  const paragraphs = narrate(timeline).flatMap((passage): readonly string[] => {
    const { kind, at, to, says } = passage;
    const heading = headingAt(timeline, at);
    if (kind === "quiet") return [...heading, escapeMarkdown(says)];
    number += 1;
    const after = moments[to]?.after ?? recorded;
    const event = formatEvent(
      timeline,
      passage,
      `**${number}.**${formatTime(trace, timeline, at)}`,
      formatStateChanges(recorded, after),
    );
    recorded = after;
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
    ...(moments.length === 0 ? ["The trace has no steps."] : paragraphs),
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
  return Object.entries({ ...describeModel(trace), members, steps: String(trace.steps.length) })
    .map(([name, value]) => `- ${name}: ${escapeMarkdown(value)}`)
    .join("\n");
}

function headingAt(timeline: Timeline, at: number): readonly string[] {
  const { from, lap } = timeline.loop ?? { from: -1, lap: 0 };
  if (at === from + lap) return ["### Iteration 2"];
  if (at !== from) return [];
  const repeated = `${describeCycle(timeline) ?? ""} Two iterations are shown.`;
  return ["## Cycle", repeated, "### Iteration 1"];
}

function formatEvent(
  timeline: Timeline,
  { at, to, says }: NarratedPassage,
  heading: string,
  record: string,
): readonly string[] {
  const { moments } = timeline;
  const loggingSteps = moments.slice(at, to + 1).filter(({ lines }) => lines.length > 0);
  const names = [...new Set(loggingSteps.map(({ member }) => member))];
  const log = names.flatMap((name) => [
    `${name}:`,
    ...loggingSteps.flatMap(({ member, lines }) =>
      member === name ? lines.map(({ text }) => `  ${text}`) : [],
    ),
  ]);
  const meanwhile = summarizeQuietSteps(timeline, at, to);
  return [
    `${heading} ${escapeMarkdown(says)}`,
    ...(log.length === 0 ? [] : [codeBlock(log)]),
    ...(meanwhile === "" ? [] : [`Meanwhile: ${escapeMarkdown(meanwhile)}`]),
    `State: ${escapeMarkdown(record)}`,
  ];
}

/** Formats the time of a step. With free timers, ticks do not measure time, so this returns "". */
function formatTime(
  { network, scenarioSettings }: Trace,
  { moments }: Timeline,
  at: number,
): string {
  const tick = moments[at]?.tick ?? 0;
  const seconds = ((tick * scenarioSettings.tickMs) / 1000).toFixed(1);
  return network.timers === "free" ? "" : ` Tick ${tick} (${seconds} s):`;
}

/** Wraps lines in a code fence that is longer than any run of backticks in them. */
function codeBlock(lines: readonly string[]): string {
  const runs = lines.flatMap((line) => line.match(/`+/g) ?? []);
  const fence = "`".repeat(Math.max(3, ...runs.map((run) => run.length + 1)));
  return [fence + "text", ...lines, fence].join("\n");
}

const escapeMarkdown = (text: string): string => text.replaceAll(/[\\`*_{}[\]<>#|~&!$@]/g, "\\$&");

/** Lists each member's changes of term, last log entry and leader. */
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

/** Describes how terms grow in each iteration of the cycle, or returns null without a cycle. */
function describeCycle({ loop, moments, initial }: Timeline): string | null {
  if (loop === null) return null;
  const membersAt = (count: number): MemberStatesByName => moments[count - 1]?.after ?? initial;
  const [begins, ends] = [membersAt(loop.from), membersAt(loop.from + loop.lap)];
  const shifts = [...ends].map(([name, { term = 0 }]) => term - (begins.get(name)?.term ?? 0));
  const [shift = 0, ...others] = new Set(shifts);
  const isHigher = others.length > 0 ? "terms are higher" : `every term is ${shift} higher`;
  const terms = shift === 0 && others.length === 0 ? "" : `, in which ${isHigher}`;
  return `Each iteration of ${loop.lap} steps returns the cluster to an equivalent state${terms}.`;
}

/** Exports a trace as lines such as `tick 12 mn-0: ID became leader at term 152`. */
export const exportLog = (trace: Trace): string =>
  buildTraceTimeline(trace)
    .moments.flatMap(({ tick, member, lines }) =>
      lines.map(({ text }) => `tick ${tick} ${member}: ${text}\n`),
    )
    .join("");
