/**
 * Holds the one step that all parts of a page show, and advances it while the execution plays.
 *
 * Playback is either paused, or on its way to a goal. On the way, it shows one frame after another: a step
 * with an event, or the last step of a tick. At the end of the timeline it pauses, unless its goal is
 * "onward" and the page's model can compute further steps.
 */

import { clamp } from "es-toolkit";
import { useLayoutEffect, useRef, useState } from "preact/hooks";

import type { ExecutionTimeline, TimelineStep } from "#traces/render/timeline.ts";
import { formatStepUrlHash, readStepFromUrl, useUrlListener } from "./page-helpers.tsx";

/** How far to play: to the timeline's end, or on into new steps. */
export type Goal = "end" | "onward";

/** Where playback stands. Steps are given by their indexes, and -1 is the initial state. */
interface Head {
  /** The page shows the state after this step. */
  readonly step: number;
  /** The step that playback showed before, unless the reader has selected this one. */
  readonly previous?: number;
  /** The last step that has happened. The model may have computed more, which the page hides. */
  readonly played: number;
  /** Null while it is paused. */
  readonly goal: Goal | null;
}

export interface Playback extends Head {
  readonly speed: number;
  readonly setSpeed: (speed: number) => void;
  /** Pauses at a step. */
  readonly select: (step: number) => void;
  readonly play: (goal: Goal) => void;
  readonly pause: () => void;
  /** Goes to a step of the timeline that is about to replace this one. */
  readonly jump: (head: Omit<Head, "previous">) => void;
}

interface PlaybackOptions {
  /** The step to show first, unless the URL names one. */
  readonly opensAt: number;
  /** Whether the timeline is a reader's own branch, and not a recorded trace. */
  readonly isLive?: boolean;
  /** Asks for a longer timeline, and returns whether there will be one. */
  readonly extend?: (() => boolean) | undefined;
}

export function usePlayback(
  timeline: ExecutionTimeline,
  { opensAt, isLive = false, extend }: PlaybackOptions,
): Playback {
  const last = timeline.steps.length - 1;
  const [opening] = useState<Head>({ step: Math.min(opensAt, last), played: last, goal: null });
  const [head, setHead] = useState(opening);
  const [speed, setSpeed] = useState(1);
  const hasPressedPlay = useRef(false);

  /** Returns the head at a step of this timeline, which has then been played. */
  const moveTo = (step: number, goal: Goal | null): Head => ({
    step,
    played: clamp(head.played, step, last),
    goal,
  });
  const select = (step: number): void => setHead(moveTo(clamp(step, -1, last), null));
  const pause = (): void => setHead({ ...head, previous: head.step, goal: null });

  function play(goal: Goal): void {
    // A counterexample opens at its violation, so the reader has not yet seen what led to it.
    const isUnseen = !isLive && !hasPressedPlay.current;
    const startsOver = isUnseen && head.step >= (timeline.violation?.step ?? last);
    hasPressedPlay.current = true;

    const isAtEnd = head.step >= last;
    // What follows the end of a livelock is its cycle, and not a random continuation.
    const canGoOn = extend !== undefined && (isLive || typeof timeline.cycleStart !== "number");
    if (startsOver || (isAtEnd && !canGoOn)) setHead(moveTo(-1, "end"));
    else setHead(moveTo(head.step, isAtEnd ? "onward" : goal));
  }

  /** Schedules what follows the present frame, and returns a function that cancels it. */
  function continuePlaying(): (() => void) | undefined {
    const { step, goal } = head;
    if (goal === null) return undefined;
    if (step >= last) {
      const willGrow = goal === "onward" && extend?.() === true;
      if (!willGrow) setHead({ ...head, goal: null });
      return undefined;
    }
    const advance = () =>
      setHead({ ...moveTo(findNextFrame(timeline, step), goal), previous: step });
    const timer = setTimeout(advance, findFrameMs(timeline.steps[step]) / speed);
    return () => clearTimeout(timer);
  }

  useStepFromUrl(select, opensAt);
  useLayoutEffect(() => {
    // Browsers limit how often a page may change its URL, so this waits for a pause.
    const hasMoved = head !== opening;
    if (hasMoved && head.goal === null)
      history.replaceState(null, "", formatStepUrlHash(head.step));
  }, [head, timeline]);
  useLayoutEffect(continuePlaying, [head, timeline]);

  return { ...head, speed, setSpeed, select, play, pause, jump: setHead };
}

/**
 * Selects the step that the URL names, when the page opens and whenever the URL changes. The Back button
 * can lead to a URL without a step, which stands for the step at which the page opens.
 */
function useStepFromUrl(select: (step: number) => void, opensAt: number): void {
  useLayoutEffect(() => {
    const step = readStepFromUrl();
    if (step !== null) select(step);
  }, []);
  useUrlListener("hashchange", () => select(readStepFromUrl() ?? opensAt));
}

/** Returns the next step worth showing: an event, the end of a tick, or the last. */
function findNextFrame({ steps }: ExecutionTimeline, current: number): number {
  const endsTick = ({ index, tick }: TimelineStep) => (steps[index + 1]?.tick ?? Infinity) > tick;
  // A row such as "Event 3 repeats 99 more times" is a single frame, however many steps it has.
  const isFrame = (step: TimelineStep) =>
    step.isRepetition ? !steps[step.index + 1]?.isRepetition : step.holdsPlayback || endsTick(step);
  return steps.findIndex((step) => step.index > current && isFrame(step));
}

/** How long a step stays on the screen: long enough to follow an event, or to see a timer move. */
const findFrameMs = (step: TimelineStep | undefined): number => (step?.holdsPlayback ? 700 : 400);

export const prefersReducedMotion = (): boolean =>
  matchMedia("(prefers-reduced-motion: reduce)").matches;
