/** Holds the one step that all parts of a page show, and advances it while the execution plays. */

import { clamp } from "es-toolkit";
import { useLayoutEffect, useRef, useState } from "preact/hooks";

import { findCandidate } from "#traces/render/narration.ts";
import { isNotable } from "#traces/render/summarize.ts";
import type { ExecutionTimeline, TimelineStep } from "#traces/render/timeline.ts";
import { formatStepUrlHash, readStepFromUrl } from "./page-helpers.tsx";

/** How long a step stays on the screen: long enough to see a timer move, or to follow an event. */
const [tickFrameMs, eventFrameMs] = [400, 700];

const isEvent = (step: TimelineStep): boolean =>
  isNotable(step) || step.lines.length > 0 || findCandidate(step.events) !== undefined;

/** Returns the next step worth showing: an event, the end of a tick, or the last. */
const findNextFrame = ({ steps }: ExecutionTimeline, current: number): number =>
  steps.findIndex(
    (step, i) => i > current && (isEvent(step) || (steps[i + 1]?.tick ?? Infinity) > step.tick),
  );

export const prefersReducedMotion = (): boolean =>
  matchMedia("(prefers-reduced-motion: reduce)").matches;

/** Indexes of steps, where -1 is the initial state. */
interface Head {
  /** The page shows the state after this step. */
  readonly step: number;
  /** The step that playback showed before, unless the reader has selected this one. */
  readonly previous?: number;
  /** The last step that has happened. The model may have computed more, which the page hides. */
  readonly played: number;
  /** How far it plays: to the timeline's end, or on into new steps. Null while it is paused. */
  readonly goal: "end" | "onward" | null;
}

export type Playback = ReturnType<typeof usePlayback>;

/**
 * Plays a timeline from the step in the URL, or else from `first`.
 *
 * @param extend - Asks for a longer timeline, and returns whether there will be one.
 */
export function usePlayback(timeline: ExecutionTimeline, first: number, extend?: () => boolean) {
  const last = timeline.steps.length - 1;
  const opening = useRef<Head>({ step: Math.min(first, last), played: last, goal: null }).current;
  const [head, setHead] = useState(opening);
  const [speed, setSpeed] = useState(1);
  const { step, goal } = head;
  const reach = (index: number): Head => ({
    step: index,
    played: clamp(head.played, index, last),
    goal: null,
  });
  const select = (index: number): void => setHead(reach(clamp(index, -1, last)));
  function followUrl(): void {
    const index = readStepFromUrl();
    if (index !== null) select(index);
  }
  useLayoutEffect(followUrl, []);
  useLayoutEffect(() => {
    addEventListener("hashchange", followUrl);
    return () => removeEventListener("hashchange", followUrl);
  });
  useLayoutEffect(() => {
    // Browsers limit how often a page may change its URL, so it waits for a pause.
    if (goal === null && head !== opening) history.replaceState(null, "", formatStepUrlHash(step));
    if (goal === null) return;
    if (step >= last) {
      if (goal === "end" || !extend?.()) setHead({ ...head, goal: null });
      return;
    }
    const advance = () =>
      setHead({ ...reach(findNextFrame(timeline, step)), previous: step, goal });
    const frameMs = step >= 0 && isEvent(timeline.steps[step]!) ? eventFrameMs : tickFrameMs;
    const timer = setTimeout(advance, frameMs / speed);
    return () => clearTimeout(timer);
  }, [head, timeline]);
  const hasPlayed = useRef(false);
  /**
   * Plays to `wanted`, or on from the end of a timeline that can grow. A counterexample opens at
   * its violation, so the first Play there starts over. Only a branch has markers.
   */
  function play(wanted: "end" | "onward"): void {
    const isUnseen = !hasPlayed.current && timeline.markers === undefined;
    const startsOver = isUnseen && step >= (timeline.violation?.step ?? last);
    hasPlayed.current = true;
    if (startsOver || (step >= last && !extend)) setHead({ ...reach(-1), goal: "end" });
    else setHead({ ...reach(step), goal: step < last ? wanted : "onward" });
  }
  const pause = (): void => setHead({ ...head, previous: step, goal: null });
  return { ...head, setHead, select, play, pause, speed, setSpeed };
}

/** Returns a timeline as it stood after step `last`, when later deliveries were still in flight. */
export function cutTimeline(timeline: ExecutionTimeline, last: number): ExecutionTimeline {
  const arrows = timeline.arrows
    .filter(({ sendStep }) => sendStep <= last)
    .map((arrow): typeof arrow =>
      (arrow.endStep ?? last) > last ? { ...arrow, endStep: null, outcome: "inFlight" } : arrow,
    );
  const markers = timeline.markers?.filter(({ step }) => step <= last + 1);
  return { ...timeline, steps: timeline.steps.slice(0, last + 1), arrows, markers };
}
