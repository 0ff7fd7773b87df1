/**
 * Decides where a command takes the reader. These functions are pure, and session.ts applies their results.
 *
 * One *move* of the reader, such as "S2 times out", takes many *steps* of the model. The model computes
 * them at once, and the page then plays them one by one. The reader can also go back:
 *
 *     0 ────────── 30 ────────── 50 ┄┄┄┄┄┄┄┄┄┄ 120
 *                 shown        played        computed
 *
 * A new move here keeps 30 steps and drops the rest, while a link to the page keeps 50.
 *
 * Moves count steps: `move.after` is the number of steps before the move. Playback uses indexes, so
 * `move.after` is also the index of the move's first step.
 */

import type { Goal, Playback } from "#traces/render/html/playback.ts";
import type { LessonPlace, Slide } from "./lesson.tsx";
import { findEndOfMove, isTimePassing, type Position } from "./moves.ts";

/** A position, and how the page is to show it. */
export interface Destination {
  readonly position: Position;
  /** The index of the step to show first. The default is the last step. */
  readonly step?: number;
  /** The index of the last step that is not hidden. By default, a step is hidden only until it has been played. */
  readonly played?: number;
  /** How far to play from that step. By default, the page pauses. */
  readonly goal?: Goal;
}

type Playhead = Pick<Playback, "step" | "played" | "goal" | "previous">;

/**
 * Returns the number of steps that are to precede a new move. If an earlier move is still being played,
 * the new one waits for its end. Only a reader who has gone back to a step can cut a move short.
 */
export function countStepsBeforeMove(position: Position, playhead: Playhead): number {
  const { step, played, goal, previous } = playhead;
  const isSelectedByReader = goal === null && previous === undefined;
  return isSelectedByReader && step < played ? step + 1 : findEndOfMove(position, step);
}

/** Returns the destination that shows what the page shows now. A move that is being played is shown at its end. */
export function pinDestination(position: Position, { step, played, goal }: Playhead): Destination {
  const shown = goal === null ? step : findEndOfMove(position, step) - 1;
  return { position, step: shown, played: Math.max(played, shown) };
}

/**
 * Returns where Undo leads from the moves of a link, or null if there is no move. In a lesson, that is the previous slide.
 * Otherwise it is the moment before the reader's last move, however much time has passed since.
 */
export function findUndoDestination(
  position: Position,
  slides: readonly Slide[],
  place: LessonPlace | null,
): Destination | null {
  if (position.previous === undefined) return null;
  if (place?.course === "followed") return { position: slides[place.index - 1]!.position };

  // Time passes by moves too. Skip those, but never as far as the moves that the lesson has made.
  const lessonMoveCount = place?.slide.position.moves.length ?? 0;
  let undone = position;
  while (undone.moves.length > lessonMoveCount + 1 && isTimePassing(undone.moves.at(-1)!))
    undone = undone.previous!;

  const restored = undone.previous!;
  const firstUndoneMove = undone.moves[restored.moves.length]!;
  return { position: restored, step: firstUndoneMove.after - 1 };
}

/** Returns where Next leads within a lesson, or null if the lesson is over. */
export function findNextSlide(slides: readonly Slide[], place: LessonPlace): Destination | null {
  const current = place.slide.position;
  const next = slides[place.index + 1]?.position;
  // A reader who has made moves of their own after the last slide returns to that slide.
  if (next === undefined) return place.course === "left" ? { position: current } : null;

  // A slide may rewind the run, so its first move need not be its earliest.
  const newMoves = next.moves.slice(current.moves.length);
  const firstNewStep = Math.min(...newMoves.map(({ after }) => after));
  return { position: next, step: firstNewStep, goal: "end" };
}

/** Returns where playback stands on arrival at a destination. */
export function placePlayhead(destination: Destination, skipsAnimation: boolean): Playhead {
  const { position, goal = null } = destination;
  const lastStep = position.branch.steps.length - 1;
  if (goal === "end" && skipsAnimation) return { step: lastStep, played: lastStep, goal: null };

  // A trace that stops its faults has more steps than its branch, so a pinned step is taken as it is.
  if (destination.played !== undefined)
    return { step: destination.step!, played: destination.played, goal };

  const step = Math.min(destination.step ?? lastStep, lastStep);
  // The later steps stay hidden if they are about to be played, or if Play had only computed them ahead.
  const hidesLaterSteps = goal !== null || position.moves.at(-1)?.kind === "play";
  return { step, played: hidesLaterSteps ? step : Infinity, goal };
}
