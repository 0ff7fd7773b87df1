/** Leads through a lesson, step by step. */

import { attempt } from "es-toolkit";
import { useMemo } from "preact/hooks";

import type { PlaygroundStart } from "../../../traces/render/html/page-data.ts";
import { Prose } from "../../../traces/render/html/page-helpers.tsx";
import { describeFailure } from "./controls.tsx";
import { withKey } from "./keys.tsx";
import { describeRun, lessons } from "./lessons.ts";
import { formatLink, type Position } from "./moves.ts";

export type Course = ReturnType<typeof runLesson>;

/** Returns the start and the position after each step. A variant may refuse a step, which ends it. */
export function runLesson({ title, introduction }: PlaygroundStart, start: Position) {
  const stops = [{ text: introduction, position: start }];
  for (const [text, script] of lessons[title] ?? []) {
    const { position: before } = stops.at(-1)!;
    const [error, position] = attempt(() => script(before));
    if (position === null)
      return { stops, refusal: `The lesson ends early. ${describeFailure(error)}` };
    stops.push({ text, position });
  }
  return { stops, refusal: "" };
}

/** Returns the last step of a lesson that a position includes, and whether it has gone its own way since. */
export function locateInLesson({ stops }: Course, position: Position) {
  const link = `${formatLink(position)}_`;
  const index = stops.findLastIndex((stop) => link.startsWith(`${formatLink(stop.position)}_`));
  return { index, hasLeft: position.moves.length > stops[index]!.position.moves.length };
}

interface LessonProps {
  readonly course: Course;
  readonly index: number;
  /** Whether the reader has made moves of their own since step `index`. */
  readonly hasLeft: boolean;
  /** Whether the last step has been played to its end. */
  readonly isOver: boolean;
  readonly onNext: () => void;
}

export function Lesson({ course, index, hasLeft, isOver, onNext }: LessonProps) {
  const { stops, refusal } = course;
  const count = stops.length - 1;
  // A step that begins again under other rules ends one run, and each run has its conclusion.
  const conclusions = useMemo(
    () =>
      stops
        .map(({ position }) => position.branch)
        .filter(
          ({ steps }, i) =>
            i === count || (i > 0 && steps[0] !== stops[i + 1]!.position.branch.steps[0]),
        )
        .map(describeRun),
    [course],
  );
  let heading = index === 0 ? `${count} steps` : `Step ${index} of ${count}`;
  let texts = [stops[index]!.text];
  if (isOver) [heading, texts] = ["Conclusion", [...conclusions, refusal]];
  if (hasLeft && index < count)
    texts = ["You are making your own moves. Next returns to the lesson."];
  return (
    <div class="lesson">
      <div aria-live="polite">
        {count > 0 && <b>{heading}</b>}
        {texts.map((text) => (
          <p key={text}>
            <Prose text={text} />
          </p>
        ))}
      </div>
      <button {...withKey("n")} onClick={onNext}>
        {index < count ? "Next" : "Next lesson"}
      </button>
    </div>
  );
}
