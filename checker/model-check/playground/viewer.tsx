/**
 * The page of a trace or a playground, on which a reader can ask "what if?". It is the ordinary view of an
 * execution, with controls for moves, and with a lesson's text and a comparison of runs where those apply.
 * session.ts has its state.
 */

import { useMemo } from "preact/hooks";

import { TraceView } from "#traces/render/trace-viewer.tsx";
import { cutBranch } from "./branch.ts";
import { MoreMenu, Tools, useMemberMenus } from "./controls.tsx";
import { SlideView } from "./lesson.tsx";
import type { Page } from "./open-start.ts";
import type { Session } from "./session.ts";
import { PreVoteComparison } from "./prevote-comparison.tsx";
import { useSession } from "./use-session.ts";

export function WhatIfViewer(page: Page) {
  const { session, view } = useSession(page);
  const { playback } = session;

  // The menus offer the moves that can follow the step that is shown.
  const { position } = session.state;
  const keptCount = position === null ? 0 : session.countKeptSteps();
  const branch = useMemo(
    () => position && cutBranch(position.branch, keptCount),
    [position, keptCount],
  );
  const memberMenus = useMemberMenus(session, branch);

  // A violation is announced only once its step has been played.
  const violations = view.violations.filter(({ step }) => step <= playback.played);
  const paragraphs =
    violations.length > 0 ? violations.map(({ text }) => text) : view.header.paragraphs;

  return (
    <TraceView
      data={view.data}
      timeline={view.timeline}
      header={{ ...view.header, paragraphs }}
      playback={playback}
      // Play stops where a recorded trace or a lesson's step ends. Pressed there, it goes on.
      playsTo={view.isBranch && !session.isFollowingLesson ? "onward" : "end"}
      banner={<LessonBanner session={session} />}
      aside={<Comparison session={session} />}
      tools={<Tools session={session} />}
      menu={<MoreMenu session={session} branch={branch} />}
      memberMenus={memberMenus}
    />
  );
}

function LessonBanner({ session }: { readonly session: Session }) {
  const { place, starts } = session;
  const { start } = session.state;
  if (place === null) return null;
  const onNext = () => session.showNextSlide(place);

  if (place.course === "left") {
    const texts = ["You have taken over. Next returns to the lesson."];
    return <SlideView heading="" texts={texts} next="Next" onNext={onNext} />;
  }
  const isLastSlide = place.index === start.slides.length - 1;
  const nextStart = start.index + 1 < starts.length ? `Lesson ${start.index + 1}` : "Free play";
  return <SlideView {...place.slide} next={isLastSlide ? nextStart : "Next"} onNext={onNext} />;
}

/** Shows the comparison that the reader has asked for, or else the one that concludes a lesson. */
function Comparison({ session }: { readonly session: Session }) {
  const requested = session.state.comparison;
  const start = requested ?? (session.isFollowingLesson ? session.place?.slide.sampled : undefined);
  if (start === undefined) return null;
  return (
    <PreVoteComparison
      start={start}
      isRequested={requested !== null}
      onPick={(from, seed) => session.showRun(start, from, seed)}
      onClose={() => session.closeComparison()}
    />
  );
}
