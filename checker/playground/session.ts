/**
 * The state of a page on which a reader makes moves, and the commands that change it.
 *
 * Three things move independently. The position (moves.ts) is the branch that the model has computed. The
 * playback (playback.ts) says how much of it the reader has seen, and which step is shown. Play computes
 * ahead, so a branch may have 120 steps, of which 50 have been played, while the reader looks at step 30.
 * A new move then follows step 30, and the rest is dropped. The third is the place in a lesson, which we
 * derive from the position.
 *
 * A name that ends in `Count` is a number of steps. The playback has indexes, which are lower by one.
 */

import { attempt } from "es-toolkit";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";

import { findOpeningStep } from "#traces/render/html/execution-viewer.tsx";
import type { PlaygroundStart } from "#traces/render/html/page-data.ts";
import {
  prefersReducedMotion,
  usePlayback,
  type Goal,
  type Playback,
} from "#traces/render/html/playback.ts";
import { cutBranch, type Branch } from "./branch.ts";
import { locateInLesson, type LessonPlace } from "./lesson.tsx";
import {
  describeFailure,
  findEndOfMove,
  formatLink,
  isTimePassing,
  linkParameter,
  makeMove,
  moveAtEnd,
  type Move,
  type Position,
} from "./moves.ts";
import { openStart, type OpenedStart, type Page } from "./open-start.ts";
import { presentPosition, type View } from "./present.ts";
import { writeQuery } from "./save.ts";

interface SessionState {
  readonly start: OpenedStart;
  /** The answer to the reader's last command, such as why a move is impossible. */
  readonly notice: string;
  /** The position from which the reader has asked to compare runs with and without PreVote. */
  readonly comparison: Position | null;
}

type Update = (changes: Partial<SessionState>) => void;

export function useSession(page: Page): Session {
  const [state, setState] = useState<SessionState>(() => ({
    start: openStart(page),
    notice: "",
    comparison: null,
  }));
  const update: Update = (changes) => setState((current) => ({ ...current, ...changes }));
  const { start } = state;
  const { position } = start;

  const view = useMemo(() => presentPosition(page.data, position), [position]);
  const stepCount = view.timeline.steps.length;
  // The branch of a trap is shorter than its trace, so time cannot go on from the trace's end.
  const canGoOn = position?.branch.steps.length === stepCount;
  const playback = usePlayback(view.timeline, {
    opensAt: view.isBranch ? stepCount - 1 : findOpeningStep(view.timeline),
    isLive: view.isBranch,
    extend: canGoOn ? () => computeAhead(start, update) : undefined,
  });

  const links = useRef(new Map<number, string | null>()).current;
  const session = new Session(page, state, update, view, playback, links);
  useLayoutEffect(() => {
    // Time that merely runs is put into the URL only when it pauses.
    if (playback.goal === null || !position?.moves.every(isTimePassing)) session.saveLink();
  }, [position, playback.goal]);
  useLayoutEffect(() => {
    if (opensRunning(start)) playback.play("onward");
  }, []);
  return session;
}

/** Lets the model take further steps for Play, and returns whether it could. */
function computeAhead(start: OpenedStart, update: Update): boolean {
  if (start.position === null) return false;
  const seed = Math.floor(Math.random() * 1e6);
  const [error, position] = attempt(() => moveAtEnd(start.position, "play", seed));
  if (position === null) update({ notice: `Paused. ${describeFailure(error)}` });
  else update({ start: { ...start, position } });
  return position !== null;
}

/** Time runs at once in a playground, unless it opens on a lesson or on earlier moves. */
function opensRunning(start: OpenedStart): boolean {
  const isUntouched = start.position !== null && start.position === start.root;
  return start.slides.length === 1 && isUntouched && !prefersReducedMotion();
}

/** A session holds the state of one rendering. Its commands lead to the next. */
export class Session {
  readonly start: OpenedStart;
  /** The starts of a playground. The page of a trace has none. */
  readonly starts: readonly PlaygroundStart[];
  /** Null on a page without slides. */
  readonly place: LessonPlace | null;

  constructor(
    private readonly page: Page,
    readonly state: SessionState,
    private readonly update: Update,
    readonly view: View,
    readonly playback: Playback,
    /** The link with which the reader has left each start, by its index. */
    private readonly links: Map<number, string | null>,
  ) {
    this.start = state.start;
    this.starts = page.data.options?.starts ?? [];
    this.place = this.start.position && locateInLesson(this.start.slides, this.start.position);
  }

  readonly say = (notice: string): void => this.update({ notice });

  /** Whether the position is that of a slide of a lesson. */
  get isOnCourse(): boolean {
    return this.place?.course === "followed";
  }

  /** The number of steps that the next move keeps. */
  get keptCount(): number {
    return Math.min(this.#findWantedCount(), this.#branching.position.branch.steps.length);
  }

  /** The start, for the commands that a page offers only if it allows moves. */
  get #branching() {
    if (this.start.position === null) throw new Error("this page allows no move");
    return this.start;
  }

  /** A move follows the step that is shown. Only a reader who goes back can cut an earlier move short. */
  #findWantedCount(): number {
    const { step, played, goal, previous } = this.playback;
    const hasGoneBack = step < played && goal === null && previous === undefined;
    return hasGoneBack ? step + 1 : findEndOfMove(this.#branching.position, step);
  }

  /** Returns the branch without the steps that Play has computed ahead. */
  getPlayedBranch(): Branch {
    const { position } = this.#branching;
    return cutBranch(position.branch, findEndOfMove(position, this.playback.played));
  }

  describeStatus(): string {
    const { position } = this.start;
    if (this.state.notice !== "" || position === null) return this.state.notice;
    if (this.#findWantedCount() > this.keptCount)
      return `Faults stop at step ${this.keptCount + 1}. A branch cannot begin later, because the model changes there.`;
    const isPlayedOut = this.playback.played >= this.view.timeline.steps.length - 1;
    return isPlayedOut && !this.isOnCourse ? (position.outcome ?? "") : "";
  }

  move(kind: Move["kind"], argument: string | number = ""): void {
    const move = { after: this.keptCount, kind, argument: String(argument) };
    this.#tryMove(() => makeMove(this.#branching.position, move));
  }

  /** Takes back the last move or step of a lesson, and the time that has passed since. */
  undo(): void {
    const lessonMoves = this.place?.slide.position.moves.length ?? 0;
    let undone = this.#branching.position;
    while (undone.moves.length > lessonMoves + 1 && isTimePassing(undone.moves.at(-1)!))
      undone = undone.previous!;

    const { previous } = undone;
    if (previous === undefined) this.say("There is no move to undo.");
    else if (this.isOnCourse) this.#show(this.start.slides[this.place!.index - 1]!.position);
    else this.#show(previous, undone.moves[previous.moves.length]!.after);
  }

  startOver(): void {
    this.#show(this.#branching.root);
  }

  /** Plays the next slide. After the last, it returns to the lesson, or else opens the next start. */
  showNextSlide({ index, slide, course }: LessonPlace): void {
    const next = this.start.slides[index + 1]?.position;
    if (next !== undefined) {
      const newMoves = next.moves.slice(slide.position.moves.length);
      const sharedCount = Math.min(...newMoves.map(({ after }) => after));
      this.#show(next, sharedCount + 1, "end");
    } else if (course === "left") this.#show(slide.position);
    else this.chooseStart((this.start.index + 1) % this.starts.length);
  }

  /** Opens another start of a playground, with the moves that the reader has made there before. */
  chooseStart(index: number): void {
    this.links.set(this.start.index, this.saveLink());
    writeQuery({ start: String(index), [linkParameter]: this.links.get(index) ?? null });
    const start = openStart(this.page);
    this.update({ start });
    if (start.position === null) return;
    this.#show(start.position, Infinity, opensRunning(start) ? "onward" : null, start);
  }

  openComparison(): void {
    const stop = { after: this.keptCount, kind: "stop", argument: "" } as const;
    const [, comparison] = attempt(() => makeMove(this.#branching.position, stop));
    if (this.playback.goal !== null) this.playback.pause();
    this.update({ comparison });
  }

  closeComparison(): void {
    this.update({ comparison: null });
  }

  /**
   * Plays one run of a comparison, which stays open. One Undo also takes back the moves that prepared it.
   *
   * @param from - The position of the comparison, or that position with PreVote switched.
   */
  showRun(comparison: Position, from: Position, seed: number): void {
    this.#tryMove(() => ({ ...moveAtEnd(from, "run", seed), previous: comparison.previous! }));
    this.update({ comparison });
  }

  /** Puts the moves into the URL, as far as they have been played, and returns their link. */
  saveLink(): string | null {
    const link = this.#formatPlayedLink();
    writeQuery({ [linkParameter]: link });
    return link;
  }

  #formatPlayedLink(): string | null {
    const { position } = this.start;
    if (position === null || position.moves.length === 0) return null;
    const playedCount = findEndOfMove(position, this.playback.played);
    if (this.isOnCourse || playedCount >= this.view.timeline.steps.length)
      return formatLink(position);
    const stop = { after: playedCount, kind: "stop", argument: "" } as const;
    return formatLink({ ...position, moves: [...position.moves, stop] });
  }

  /** Plays a new move from its first step, or says why it is impossible. Time that ran goes on running. */
  #tryMove(make: () => Position): void {
    const [error, next] = attempt(make);
    const goal = this.playback.goal === "onward" ? "onward" : "end";
    if (next === null) this.say(describeFailure(error));
    else this.#show(next, next.moves.at(-1)!.after + 1, goal);
  }

  /** Shows a position after `shownCount` steps, and plays on from there if there is a goal. */
  #show(
    position: Position,
    shownCount = Infinity,
    goal: Goal | null = null,
    start = this.#branching,
  ): void {
    this.update({ start: { ...start, position }, notice: "", comparison: null });

    const lastStep = position.branch.steps.length - 1;
    if (goal === "end" && prefersReducedMotion()) {
      this.playback.jump({ step: lastStep, played: lastStep, goal: null });
      return;
    }
    const step = Math.min(shownCount - 1, lastStep);
    // The later steps stay hidden if they are about to be played, or if Play had only computed them ahead.
    const hidesRest = goal !== null || position.moves.at(-1)?.kind === "play";
    this.playback.jump({ step, played: hidesRest ? step : Infinity, goal });
  }
}
