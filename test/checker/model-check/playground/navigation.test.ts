import { expect, test } from "vitest";

import type { Branch } from "#checker/model-check/playground/branch.ts";
import type { Slide } from "#checker/model-check/playground/lesson.tsx";
import type { PlaygroundMove, Position } from "#checker/model-check/playground/moves.ts";
import {
  countStepsBeforeMove,
  findNextSlide,
  findUndoDestination,
  placePlayhead,
} from "#checker/model-check/playground/navigation.ts";

/** Navigation reads only the length of a branch. */
const buildBranch = (length: number) => ({ steps: { length } }) as Branch;

/** Adds a move that takes ten steps. */
const addMove = (
  previous: Position,
  kind: PlaygroundMove["kind"],
  after = previous.branch.steps.length,
): Position => ({
  branch: buildBranch(after + 10),
  moves: [...previous.moves, { kind, after, argument: "" }],
  previous,
});

const toSlide = (position: Position): Slide => ({ heading: "", texts: [], position });

const root: Position = { branch: buildBranch(5), moves: [] };
const timedOut = addMove(root, "timeout");
const running = addMove(addMove(timedOut, "play"), "play");
const slides = [root, timedOut].map(toSlide);
const onLastSlide = { index: 1, slide: slides[1]!, course: "followed" } as const;
const afterLastSlide = { ...onLastSlide, course: "left" } as const;

test.for([
  ["has gone back", { played: 14, goal: null }, 8],
  ["is replaying it", { played: 14, goal: "end" }, 15],
  ["has paused a replay", { played: 14, goal: null, previous: 7 }, 15],
  ["has seen no later step", { played: 7, goal: null }, 15],
] as const)("a move is cut short only by going back: the reader %s", ([, playhead, count]) => {
  expect(countStepsBeforeMove(timedOut, { step: 7, ...playhead })).toBe(count);
});

test("Undo takes back the last move, and the time that has passed since", () => {
  expect(findUndoDestination(running, [], null)).toEqual({ position: root, step: 4 });
  expect(findUndoDestination(root, [], null)).toBeNull();
});

test("Undo returns to a lesson's slide, and from there to the slide before", () => {
  expect(findUndoDestination(running, slides, afterLastSlide)).toEqual({
    position: timedOut,
    step: 14,
  });
  expect(findUndoDestination(timedOut, slides, onLastSlide)).toEqual({ position: root });
});

test("Next plays a slide that rewinds from its earliest new step", () => {
  const position = addMove(addMove(timedOut, "seek"), "run", 0);
  expect(findNextSlide([...slides, toSlide(position)], onLastSlide)).toEqual({
    position,
    step: 0,
    goal: "end",
  });
});

test("Next ends a lesson only from its last slide", () => {
  expect(findNextSlide(slides, onLastSlide)).toBeNull();
  expect(findNextSlide(slides, afterLastSlide)).toEqual({ position: timedOut });
});

test("steps stay hidden until they are played, unless animation is off", () => {
  const move = { position: timedOut, step: 5, goal: "end" } as const;
  expect(placePlayhead(move, false)).toEqual({ step: 5, played: 5, goal: "end" });
  expect(placePlayhead(move, true)).toEqual({ step: 14, played: 14, goal: null });
  expect(placePlayhead({ position: running, step: 20 }, false).played).toBe(20);
  expect(placePlayhead({ position: timedOut, step: 5 }, false).played).toBe(Infinity);
});
