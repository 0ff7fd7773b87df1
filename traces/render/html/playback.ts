/** Plays an execution, and finds the step on which the view rests after a run. */

import { useLayoutEffect, useState } from "preact/hooks";

import { findCandidate } from "../narration.ts";
import { isNotable } from "../summarize.ts";
import type { ExecutionTimeline, TimelineEventKind, TimelineStep } from "../timeline.ts";

/** How long a step stays on the screen: long enough to see a timer move, or to follow an event. */
const [tickFrameMs, eventFrameMs] = [350, 800];

const isEvent = (step: TimelineStep): boolean =>
  isNotable(step) || step.lines.length > 0 || findCandidate(step.events) !== undefined;

/** Returns the next step worth showing: an event, the end of a tick that moves a timer, or the last. */
function findNextFrame({ steps }: ExecutionTimeline, current: number): number {
  const movesTimer = ({ after }: TimelineStep): boolean =>
    [...steps[current]!.after].some(
      ([name, { role, electionElapsed }]) =>
        role !== "leader" && after.get(name)!.electionElapsed !== electionElapsed,
    );
  return steps.findIndex((step, i) => {
    const next = steps[i + 1];
    return i > current && (!next || isEvent(step) || (next.tick > step.tick && movesTimer(step)));
  });
}

/**
 * Advances the selected step while the execution plays. Playback ends at the last step, and as soon
 * as anything else changes the selection or the timeline.
 */
export function usePlayback(
  timeline: ExecutionTimeline,
  selected: number,
  select: (index: number) => void,
) {
  const [head, setHead] = useState<{ timeline: ExecutionTimeline; step: number; runs: boolean }>();
  const isAtHead = head?.timeline === timeline && head.step === selected;
  const isPlaying = isAtHead && head.runs;
  function playFrom(step: number): void {
    select(step);
    setHead({ timeline, step, runs: step < timeline.steps.length - 1 });
  }
  const stop = (): void => setHead(undefined);
  useLayoutEffect(() => {
    if (!isAtHead) stop();
    if (!isPlaying) return;
    const delayMs = isEvent(timeline.steps[selected]!) ? eventFrameMs : tickFrameMs;
    const timer = setTimeout(() => playFrom(findNextFrame(timeline, selected)), delayMs);
    return () => clearTimeout(timer);
  }, [head, isAtHead]);
  return { isAtHead, isPlaying, playFrom, stop, pause: () => setHead({ ...head!, runs: false }) };
}

/** What a reader looks for after a run, most important first. */
const keyKinds: readonly TimelineEventKind[] = [
  "violated",
  "overwritten",
  "elected",
  "deposed",
  "lostQuorum",
  "campaign",
];

/** Returns the index of the step that matters most among `steps`, unless all are routine. */
export function findKeyStep(steps: readonly TimelineStep[]): number | undefined {
  const has = (kind: TimelineEventKind) => (step: TimelineStep) =>
    step.events.some((event) => event.kind === kind);
  const key = keyKinds.map((kind) => steps.findLast(has(kind))).find(Boolean);
  return (key ?? steps.find(has("committed")) ?? steps.find(isNotable))?.index;
}
