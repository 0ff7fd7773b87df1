/** Shows a trace in the viewer, with the explanations of its violations, its model and its replay command. */

import { useMemo } from "preact/hooks";

import { describeTraceConfiguration } from "./configuration.ts";
import { ExecutionView, type ExecutionViewProps } from "./html/execution-viewer.tsx";
import { escapeInvisibleCharacters } from "./html/page-data.ts";
import { CommandBlock } from "./html/page-helpers.tsx";
import { usePlayback } from "./html/playback.ts";
import { formatTraceReplayCommand, savedTraceName } from "./replay-command.ts";
import { summarizeStepRanges } from "./summarize.ts";
import type { GroupedTimeline } from "./timeline.ts";
import { buildPageHeaderData, getTraceTimeline, type TracePageData } from "./trace-page.ts";
import type { TraceTimeline } from "./trace-timeline.ts";
import { explainViolation } from "./violation.ts";

interface TraceViewProps extends Omit<ExecutionViewProps, "violations" | "timeline" | "summary"> {
  readonly data: TracePageData;
  readonly timeline: TraceTimeline;
}

export function TraceView({ data, timeline, ...props }: TraceViewProps) {
  const { played } = props.playback;
  // The steps that playback has not reached yet are not drawn.
  const drawn = useMemo(() => groupTraceSteps(cutTimeline(timeline, played)), [timeline, played]);
  const violations = useMemo(
    () => data.violations.map((each) => explainViolation(timeline, each)),
    [timeline],
  );
  return (
    <ExecutionView
      {...props}
      timeline={drawn}
      violations={violations}
      summary={renderTraceSummary(data, timeline)}
      foldsState={data.options?.starts !== undefined}
    />
  );
}

/** Shows a trace without a model, as the page does before its script runs. */
export function RecordedTraceView({ data }: { readonly data: TracePageData }) {
  const timeline = getTraceTimeline(data.trace);
  const header = buildPageHeaderData(data);
  const playback = usePlayback(timeline, { opensAt: findOpeningStep(timeline, data) });
  return <TraceView {...{ data, timeline, header, playback }} playsTo="end" />;
}

/**
 * Returns the step at which a page opens: the violation, the start of a livelock's cycle, or the event of a
 * benchmark case.
 */
export const findOpeningStep = (
  { violation, cycleStart }: TraceTimeline,
  { options }: TracePageData,
): number => violation?.step ?? cycleStart ?? (options?.openingStep ?? 1) - 1;

export const groupTraceSteps = (timeline: TraceTimeline): GroupedTimeline => ({
  ...timeline,
  ranges: summarizeStepRanges(timeline),
});

/** Returns a timeline as it stood after step `last`, when later deliveries were still in flight. */
function cutTimeline(timeline: TraceTimeline, last: number): TraceTimeline {
  const arrows = timeline.arrows
    .filter(({ sendStep }) => sendStep <= last)
    .map((arrow): typeof arrow =>
      (arrow.endStep ?? last) > last ? { ...arrow, endStep: null, outcome: "inFlight" } : arrow,
    );
  const markers = timeline.markers?.filter(({ step }) => step <= last + 1);
  return { ...timeline, steps: timeline.steps.slice(0, last + 1), arrows, markers };
}

/** Renders a trace's model configuration and replay command. */
export function renderTraceSummary(
  { trace, switches = [], options }: TracePageData,
  timeline: TraceTimeline,
) {
  const jsonPath = options?.jsonPath;
  const configuration = describeTraceConfiguration(trace);
  const later = switches.map(({ after, rules }) => `; after step ${after}, ${rules}`);
  const model = { ...configuration, Rules: configuration.Rules + later.join("") };
  return (
    <>
      <h3>Model</h3>
      <dl class="definitions">
        {Object.entries(model).map(([name, value]) => [
          <dt key={name}>{name}</dt>,
          <dd key={`${name} value`}>{escapeInvisibleCharacters(value)}</dd>,
        ])}
      </dl>
      <div hidden={timeline.markers !== undefined}>
        <h3>Replay</h3>
        {jsonPath === undefined && <p>Press “Save trace” under “More”, and then run:</p>}
        <CommandBlock
          command={formatTraceReplayCommand(
            trace,
            jsonPath ?? savedTraceName,
            options?.moduleFiles,
          )}
        />
      </div>
    </>
  );
}
