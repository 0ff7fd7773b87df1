/** Extends a timeline with the trace's original steps, from which its sentences and its table are derived. */

import type { TraceStep } from "#traces/format/documents.ts";
import type { ExecutionTimeline, TimelineStep } from "./timeline.ts";

export interface TraceTimeline extends ExecutionTimeline {
  readonly steps: readonly TraceTimelineStep[];
}

export interface TraceTimelineStep extends TimelineStep {
  readonly traceStep: TraceStep;
}
