/** Leads through a lesson step by step, and computes its conclusion from the run. */

import { attempt, compact, uniq } from "es-toolkit";

import type { PartialMemberState } from "#traces/format/election-events.ts";
import type { PlaygroundStart } from "#traces/render/html/page-data.ts";
import { Prose } from "#traces/render/html/page-helpers.tsx";
import {
  formatCountWithNoun,
  formatDuration,
  formatList,
  formatTimesOccurred,
} from "#traces/util/format.ts";
import { getTip, type Branch } from "./branch.ts";
import { describeFailure } from "./controls.tsx";
import { withKey } from "./keys.tsx";
import { runScript, type Position } from "./moves.ts";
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
export function runLesson({ introduction, steps = [] }: PlaygroundStart, start: Position): Slide[] {
  const slides: Slide[] = [{ heading: "", texts: [introduction], position: start }];
  if (steps.length === 0) return slides;
  const conclusions: string[] = [];
  let position = start;
  const [refusal] = attempt(() => {
    for (const [i, [script, text]] of steps.entries()) {
      if (script.startsWith("rewind")) conclusions.push(describeRun(position.branch));
      position = runScript(position, script);
      slides.push({ heading: `Step ${i + 1} of ${steps.length}`, texts: [text], position });
    }
  });
  position = runScript(position, "stop");
  const sampled = conclusions.length > 0 ? runScript(position, "rewind") : undefined;
  conclusions.push(describeRun(position.branch));
  if (refusal) conclusions.push(`This variant ends the lesson early. ${describeFailure(refusal)}`);
  return [...slides, { heading: "Conclusion", texts: conclusions, position, sampled }];
}

/** Says what happened in a branch: its elections, the entries that were lost, and its safety. */
function describeRun(branch: Branch): string {
  const { timeline, violations } = presentBranch(branch);
  const events = timeline.steps.flatMap(({ events, timeMs }) =>
    events.map((event) => ({ ...event, timeMs })),
  );
  const campaigns = events.flatMap((event) => (event.kind === "campaign" ? event.term : []));
  const wins = events.filter((event) => event.kind === "elected");
  const futile = campaigns.filter((term) => !wins.some((win) => win.term === term));
  const deposed = events.filter(({ kind }) => kind === "deposed").length;
  const win = wins.at(-1);
  const time = win?.timeMs ? ` after ${formatDuration(win.timeMs)}` : "";
  const losses = events.filter((event) => "wasCommitted" in event);
  function describeLoss({ first, term }: (typeof losses)[number]): string {
    const losers = losses.filter((loss) => loss.first === first).map(({ member }) => member);
    const hasCommitted = ({ commit = 0, log }: PartialMemberState): boolean =>
      commit >= first && log?.runs.find(({ last }) => last >= first)?.term === term;
    const keeper = timeline.steps.find(({ member, after }) => hasCommitted(after.get(member)!));
    return `${formatList(uniq(losers).sort())} lost entry ${first}, which ${keeper?.member ?? "nobody"} had committed.`;
  }
  const violated = formatList(violations.map(({ claim }) => claim.property));
  return compact([
    `In ${getTip(branch).setup.variant.name},`,
    win ? `${win.member} won term ${win.term}${time}.` : "nobody was elected.",
    futile.length > 0 &&
      `Of ${formatCountWithNoun(campaigns.length, "campaign")}, ${futile.length} failed.`,
    deposed > 0 && `A leader was deposed ${formatTimesOccurred(deposed)}.`,
    ...uniq(losses.map(describeLoss)),
    violated ? `The run violates ${violated}.` : "No safety invariant was violated.",
  ]).join(" ");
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
