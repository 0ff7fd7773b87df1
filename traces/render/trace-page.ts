/** Builds the data that the page of a trace embeds, and derives the page header from it. */

import { upperFirst } from "es-toolkit";

import { memoizeByObject } from "#model/memoize.ts";
import type { Trace } from "#traces/format/documents.ts";
import { describeTraceConfiguration } from "./configuration.ts";
import { describeCycle, listEvents, mapStepsToEvents, nameSteps } from "./counterexample.ts";
import { buildTraceTimeline, formatTraceTitle } from "./from-trace.ts";
import type { PageHeaderData, PageLink } from "./html/page-data.ts";
import type { ModuleFiles } from "./replay-command.ts";
import type { TraceTimeline } from "./trace-timeline.ts";
import type { JudgedViolation } from "./violation.ts";
import { endSentence, formatCountWithNoun } from "#traces/util/format.ts";

/** The content of a trace's page. */
export interface TracePageData {
  readonly trace: Trace;
  readonly violations: readonly JudgedViolation[];
  /** The rules to which a reader has switched, each after so many steps. The trace has only the first rules. */
  readonly switches?: readonly { readonly after: number; readonly rules: string }[];
  readonly options?: ReportPageOptions;
}

/** Optional context for a page that is part of a larger report. */
export interface ReportPageOptions {
  /** Replaces the title that the trace's claim would give. */
  readonly title?: string;
  /** Other properties that the trace violates. A livelock, for example, also prevents every commit. */
  readonly alsoViolated?: readonly string[];
  readonly links?: readonly PageLink[];
  /** The path of the trace's JSON file. The page includes it in the suggested replay command. */
  readonly jsonPath?: string | undefined;
  /** The modules that this command names. */
  readonly moduleFiles?: ModuleFiles;
  /** The number of the step to show first, if the trace's claim names none. */
  readonly openingStep?: number | undefined;
  /** Whether the page contains the code of a user's module. */
  readonly holdsModule?: true;
  /** The menu of a playground. The page's own trace is that of the first. */
  readonly starts?: readonly PlaygroundStart[];
}

/** What the question of a lesson is about. It selects how the conclusion is computed. */
export type LessonTopic = "election" | "splitVote" | "disruption" | "entry" | "safeCommit";

export interface PlaygroundStart {
  readonly title: string;
  /** One or two sentences on the state in which it begins. */
  readonly introduction: string;
  /** The steps of a lesson: moves such as "crash 1, timeout 2", and the text that goes with them. */
  readonly steps?: readonly (readonly [script: string, text: string])[];
  readonly topic?: LessonTopic;
  readonly trace: Trace;
  /** The number of the trace's steps after which it begins. By default, that is all of them. */
  readonly opensAfter?: number;
}

/** Returns the title and summary that are shown at the top of the page. */
export const buildPageHeaderData = (data: TracePageData): PageHeaderData => ({
  ...buildTraceHeader(data.trace, data.options?.alsoViolated),
  ...(data.options?.starts && { title: `Playground: ${data.trace.variant}` }),
  ...(data.options?.title !== undefined && { title: data.options.title }),
  links: data.options?.links ?? [],
  holdsModule: data.options?.holdsModule === true,
});

/** Returns the timeline of a trace's page, which is built once. */
export const getTraceTimeline = (trace: Trace): TraceTimeline => presentTrace(trace).timeline;

/** The page numbers its events in the same way as the terminal output and the JSON file. */
const presentTrace = memoizeByObject((trace: Trace) => {
  const timeline = buildTraceTimeline(trace);
  const events = listEvents(trace, timeline);
  const eventNumbers = mapStepsToEvents(events);
  const { cycle } = trace.claim;
  const cycleHeading =
    cycle && `in the cycle of ${nameSteps(cycle)}, ${describeCycle(events, timeline)}`;
  return { timeline: { ...timeline, eventNumbers }, cycleHeading };
});

function buildTraceHeader(trace: Trace, alsoViolated?: readonly string[]) {
  const { reason, claim, members } = trace;
  const length = formatCountWithNoun(trace.steps.length, "step");
  const startsWithName = members.some(({ name }) => reason.startsWith(name));
  let finding = endSentence(startsWithName ? reason : upperFirst(reason));
  if (trace.history && claim.kind === "counterexample") {
    const events = getTraceTimeline(trace).steps.flatMap((step) => step.events);
    const rounds = events.filter(({ kind }) => kind === "campaign").length;
    finding = `It takes ${rounds} election rounds, and exceeds ${claim.property} at step ${claim.step!}.`;
  }
  const { cycleHeading } = presentTrace(trace);
  const { Rules, Overrides, Start, Network } = describeTraceConfiguration(trace);
  const model = trace.scenarioSettings.memberOverrides ? `${Rules}, but ${Overrides}` : Rules;
  return {
    title: formatTraceTitle(trace, alsoViolated),
    paragraphs: [cycleHeading ? `${finding} ${upperFirst(cycleHeading)}.` : finding],
    subtitle: `Model: ${model}. Scenario: ${Start}. Network: ${Network}. Length: ${length}.`,
  };
}
