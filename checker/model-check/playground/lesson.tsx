/**
 * Runs a lesson of the playground, and shows it as a series of slides.
 *
 * A lesson asks a question, such as "Who takes over if the leader crashes?", and makes a few scripted moves
 * (see starts.ts). The reader may run it on any variant, including a buggy one, so the conclusion cannot be
 * fixed text. The last slide computes it from the run.
 */

import type { LessonTopic, PlaygroundStart } from "#traces/render/trace-page.ts";
import { Prose } from "#traces/render/html/page-helpers.tsx";
import { formatList } from "#traces/util/format.ts";
import { getTip, type Branch } from "./branch.ts";
import { withKey } from "./keys.tsx";
import { lessonConclusions } from "./lesson-conclusions.ts";
import {
  describeMoveFailure,
  formatLink,
  makeMove,
  runScript,
  stopAfter,
  type Position,
} from "./moves.ts";
import { presentBranch } from "./record.ts";

/** One page of a lesson: its text, and the moves that have been made up to it. */
export interface Slide {
  readonly heading: string;
  readonly texts: readonly string[];
  readonly position: Position;
  /** A lesson that has run two variants ends with a comparison of random runs, which start here. */
  readonly sampled?: Position | undefined;
}

/** The reader's current slide, which is the last one whose moves have all been made. */
export interface LessonPlace {
  readonly index: number;
  readonly slide: Slide;
  /** "left" means that the reader has added moves of their own, and "none" that this is free play. */
  readonly course: "followed" | "left" | "none";
}

/** Returns null if there are no slides. */
export function locateInLesson(slides: readonly Slide[], position: Position): LessonPlace | null {
  // The separator keeps a link that ends in "run.1" from matching one that ends in "run.12".
  const link = `${formatLink(position)}_`;
  const index = slides.findLastIndex((slide) => link.startsWith(`${formatLink(slide.position)}_`));
  const slide = slides[index];
  if (slide === undefined) return null;
  if (slides.length === 1) return { index, slide, course: "none" };
  const hasOwnMoves = position.moves.length > slide.position.moves.length;
  return { index, slide, course: hasOwnMoves ? "left" : "followed" };
}

/** A script that begins with this move goes back to the start, to run the lesson in a second variant. */
const rewind = "seek 0";

/** Runs a lesson, and returns its introduction, its steps and its conclusion. */
export function runLesson(lesson: PlaygroundStart, start: Position): Slide[] {
  const { introduction, steps, topic } = lesson;
  const opening = { heading: "", texts: [introduction], position: start };
  if (steps === undefined || topic === undefined) return [opening];

  const { slides, earlierRuns, end, warnings } = runSteps(steps, start);

  const position = makeMove(end, stopAfter(countDecisiveSteps(end)));
  const comparesVariants = earlierRuns.length > 0;
  const findings = [...earlierRuns, end.branch].map((run) => {
    const finding = conclude(topic, run);
    return comparesVariants ? `In ${getTip(run).setup.variant.name}, ${finding}` : finding;
  });
  const texts = [...warnings, ...findings];
  const sampled = comparesVariants ? runScript(position, rewind) : undefined;
  return [opening, ...slides, { heading: "Conclusion", texts, position, sampled }];
}

/** Runs the steps of a lesson as far as the variant allows. A user's module may refuse one, or throw. */
function runSteps(steps: NonNullable<PlaygroundStart["steps"]>, start: Position) {
  const slides: Slide[] = [];
  const earlierRuns: Branch[] = [];
  const warnings: string[] = [];
  let end = start;
  try {
    for (const [i, [script, text]] of steps.entries()) {
      if (script.startsWith(rewind)) earlierRuns.push(end.branch);
      end = runScript(end, script);
      slides.push({ heading: `Step ${i + 1} of ${steps.length}`, texts: [text], position: end });
    }
  } catch (error) {
    warnings.push(`This variant ends the lesson early. ${describeMoveFailure(error)}`);
  }
  return { slides, earlierRuns, end, warnings };
}

/** A run goes on until its leader has proved stable. The lesson stops earlier, at the last election or overwritten entry. */
function countDecisiveSteps({ branch, moves }: Position): number {
  const { timeline, violations } = presentBranch(branch);
  const last = moves.at(-1);
  if (last?.kind !== "run" || violations.length > 0) return branch.steps.length;
  const decisive = timeline.steps
    .slice(last.after)
    .findLast(({ events }) =>
      events.some(({ kind }) => kind === "elected" || kind === "overwritten"),
    );
  return decisive ? decisive.index + 1 : branch.steps.length;
}

function conclude(topic: LessonTopic, run: Branch): string {
  const { timeline, violations } = presentBranch(run);
  const violated = formatList(violations.map(({ claim }) => claim.property));
  return lessonConclusions[topic](timeline) + (violated && ` The run violates ${violated}.`);
}

type SlideProps = Omit<Slide, "position"> & { readonly next: string; readonly onNext: () => void };

export const SlideView = ({ heading, texts, next, onNext }: SlideProps) => (
  <div class="lesson">
    <div aria-live="polite">
      {heading && <b>{heading}</b>}
      {texts.map((text) => (
        <p key={text}>
          <Prose text={text} />
        </p>
      ))}
    </div>
    <button {...withKey("nextSlide")} onClick={onNext}>
      {next}
    </button>
  </div>
);
