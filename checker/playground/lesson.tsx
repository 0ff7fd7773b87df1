/** Leads through a lesson step by step, and computes its conclusion from the run. */

import { attempt } from "es-toolkit";

import type { LessonTopic, PlaygroundStart } from "#traces/render/html/page-data.ts";
import { Prose } from "#traces/render/html/page-helpers.tsx";
import { formatList } from "#traces/util/format.ts";
import { answers } from "./answers.ts";
import { getTip, type Branch } from "./branch.ts";
import { describeFailure } from "./controls.tsx";
import { withKey } from "./keys.tsx";
import { makeMove, runScript, type Position } from "./moves.ts";
import { presentBranch } from "./record.ts";

/** What a lesson says at one of its positions. */
export interface Slide {
  readonly heading: string;
  readonly texts: readonly string[];
  readonly position: Position;
  /** A lesson that has run two variants concludes with a sample of both, which starts here. */
  readonly sampled?: Position | undefined;
}

/** Runs a lesson, and returns its introduction, its steps and its conclusion. */
export function runLesson(lesson: PlaygroundStart, start: Position): Slide[] {
  const { introduction, steps, topic } = lesson;
  const slides: Slide[] = [{ heading: "", texts: [introduction], position: start }];
  if (steps === undefined || topic === undefined) return slides;
  const runs: Branch[] = [];
  let position = start;
  const [refusal] = attempt(() => {
    for (const [i, [script, text]] of steps.entries()) {
      if (script.startsWith("seek 0")) runs.push(position.branch);
      position = runScript(position, script);
      slides.push({ heading: `Step ${i + 1} of ${steps.length}`, texts: [text], position });
    }
  });
  const { branch } = position;
  position = makeMove(position, {
    after: countDecisiveSteps(position),
    kind: "stop",
    argument: "",
  });
  const sampled = runs.length > 0 ? runScript(position, "seek 0") : undefined;
  const texts = [...runs, branch].map(
    (run) => (sampled ? `In ${getTip(run).setup.variant.name}, ` : "") + conclude(topic, run),
  );
  if (refusal) texts.unshift(`This variant ends the lesson early. ${describeFailure(refusal)}`);
  return [...slides, { heading: "Conclusion", texts, position, sampled }];
}

/** A run goes on until its leader has proved stable. What answers a lesson has happened before that. */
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
  return answers[topic](timeline) + (violated && ` The run violates ${violated}.`);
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
    <button {...withKey("n")} onClick={onNext}>
      {next}
    </button>
  </div>
);
