/**
 * The commands behind the buttons of a playground, or of a trace's page.
 *
 * For example, the reader looks at step 30, and presses "S2 times out". That is a *move*. `move` drops
 * the steps after 30, and lets the model take steps until S2 campaigns. The result is a new *position*: the
 * moves so far, and the execution (*branch*) that they give. The page then plays it from step 31.
 *
 * A session is immutable. Its commands call `update`, and use-session.ts then creates the session for the
 * next rendering. navigation.ts works out which step each command shows.
 */

import { attempt } from "es-toolkit";

import type { PlaygroundStart } from "#traces/render/trace-page.ts";
import { readStepFromUrl } from "#traces/render/html/page-helpers.tsx";
import { prefersReducedMotion, type Playback } from "#traces/render/html/playback.ts";
import type { Trace } from "#traces/format/documents.ts";
import type { ModuleFiles } from "#traces/render/replay-command.ts";
import { cutBranch, type Branch } from "./branch.ts";
import { locateInLesson, type LessonPlace } from "./lesson.tsx";
import {
  describeMoveFailure,
  findEndOfMove,
  formatLink,
  linkParameter,
  makeMove,
  moveAtEnd,
  stopAfter,
  type PlaygroundMove,
  type Position,
} from "./moves.ts";
import {
  countStepsBeforeMove,
  findNextSlide,
  findUndoDestination,
  pinDestination,
  placePlayhead,
  type Destination,
} from "./navigation.ts";
import { openStart, opensRunning, type OpenedStart, type Page } from "./open-start.ts";
import { choosePreVoteToggle } from "./prevote-toggle.ts";
import { addHistoryEntry, writeQuery } from "./save.ts";

export interface SessionState {
  /** What the reader began from: a trace, a lesson, or free play. */
  readonly start: OpenedStart;
  /** Null if the page can only show its trace. The page then offers no moves. */
  readonly position: Position | null;
  /** The response to the reader's last command, such as why a move is impossible. It may be empty. */
  readonly notice: string;
  /** The position from which the reader has asked to compare random runs with and without PreVote. */
  readonly comparison: Position | null;
  /** For each start that the reader has left, by its index, the link that restores the moves made there. */
  readonly linksByStart: Readonly<Record<number, string | null>>;
  /** What the page showed before each command that Undo can take back, oldest first. */
  readonly history: readonly Snapshot[];
  /** What the page showed before each Undo that Redo can take back. The latest Undo comes last. */
  readonly undone: readonly Snapshot[];
}

interface Snapshot extends Pick<SessionState, "start" | "linksByStart"> {
  readonly destination: Destination;
}

export type UpdateState = (changes: Partial<SessionState>) => void;

/** A URL that names no start opens the first. */
const formatStart = (index: number): string | null => (index === 0 ? null : String(index));

export class Session {
  /** A playground's free play and lessons. The page of a trace has none. */
  readonly starts: readonly PlaygroundStart[];
  /** The slide that the reader has reached, or null on a page without slides. */
  readonly place: LessonPlace | null;

  /** @param stepCount - The length of the page's timeline, including the steps that are yet to be played. */
  constructor(
    private readonly page: Page,
    readonly state: SessionState,
    private readonly update: UpdateState,
    readonly playback: Playback,
    private readonly stepCount: number,
  ) {
    this.starts = page.data.options?.starts ?? [];
    this.place = state.position && locateInLesson(state.start.slides, state.position);
  }

  /** Makes a move at the step that is shown. `PlaygroundMove` lists the possible arguments. */
  move(kind: PlaygroundMove["kind"], argument: string | number = ""): void {
    const move = { after: this.countKeptSteps(), kind, argument: String(argument) };
    this.#tryMove(() => makeMove(this.#dropUnplayedSteps(), move));
  }

  get moduleFiles(): ModuleFiles | undefined {
    return this.page.data.options?.moduleFiles;
  }

  get canUndo(): boolean {
    return this.state.history.length > 0 || this.state.position?.previous !== undefined;
  }

  get canRedo(): boolean {
    return this.state.undone.length > 0;
  }

  /** Takes back the last command. A page that a link has opened has no history, but it has the link's moves. */
  undo(): void {
    const { history, undone, start, linksByStart } = this.state;
    const destination =
      history.at(-1)?.destination ??
      findUndoDestination(this.#requirePosition(), start.slides, this.place);
    if (destination === null) return this.say("There is no move to undo.");

    // One entry is enough for a series of Undos, because it has all the moves that they take back.
    if (undone.length === 0) this.#keepInBrowserHistory();
    this.update({ history: history.slice(0, -1), undone: [...undone, this.#takeSnapshot()] });
    this.#restore(history.at(-1) ?? { start, linksByStart, destination });
  }

  redo(): void {
    const { history, undone } = this.state;
    const snapshot = undone.at(-1);
    if (snapshot === undefined) return this.say("There is nothing to redo.");
    this.update({ history: [...history, this.#takeSnapshot()], undone: undone.slice(0, -1) });
    this.#restore(snapshot);
  }

  /** Drops all moves. A playground returns to its opening state, and a trace to its beginning. */
  startOver(): void {
    const { root } = this.state.start;
    if (root === null) return;
    if (this.state.position !== root) {
      this.#remember();
      this.#keepInBrowserHistory();
    }
    this.#goTo(this.starts.length > 0 ? { position: root } : { position: root, step: -1 });
  }

  /** Shows the moves that the URL names, after the Back or Forward button has changed it. */
  followUrl(): void {
    this.#remember();
    const opening = openStart(this.page);
    const { position } = opening;
    if (position !== null) this.#goTo({ position, step: readStepFromUrl() ?? Infinity });
    this.update(opening);
  }

  togglePreVote(branch: Branch): void {
    this.move(...choosePreVoteToggle(this.#requirePosition(), branch));
  }

  /** Plays the next slide, or opens the next lesson if this one is over. */
  showNextSlide(place: LessonPlace): void {
    const { slides, index } = this.state.start;
    const destination = findNextSlide(slides, place);
    if (destination === null) return this.chooseStart((index + 1) % this.starts.length);
    this.#remember();
    if (place.course === "left") this.#keepInBrowserHistory();
    this.#goTo(destination);
  }

  /** Opens another of `starts`, with the moves that the reader has made there before. */
  chooseStart(index: number): void {
    this.#remember();
    this.#keepInBrowserHistory();
    const linksByStart = {
      ...this.state.linksByStart,
      [this.state.start.index]: this.#formatPlayedLink(),
    };
    // `openStart` reads the start and its moves from the URL, just as when the page is loaded.
    writeQuery({ start: formatStart(index), [linkParameter]: linksByStart[index] ?? null });
    const opening = openStart(this.page);
    const { position } = opening;

    if (position !== null)
      this.#goTo(opensRunning(opening) ? { position, goal: "onward" } : { position });
    this.update({ ...opening, linksByStart });
  }

  /** Pauses, and opens the chart of random runs from the step that is shown. */
  openComparison(): void {
    // This fails only at the limit on the length of a branch, and the chart then stays closed.
    const [, comparison] = attempt(() =>
      makeMove(this.#requirePosition(), stopAfter(this.countKeptSteps())),
    );
    if (this.playback.goal !== null) this.playback.pause();
    this.update({ comparison });
  }

  closeComparison(): void {
    this.update({ comparison: null });
  }

  /**
   * Plays the run that the reader has picked from a comparison.
   *
   * @param from - Where that run begins: at `comparison`, or after a further move that switches PreVote.
   */
  showRun(comparison: Position, from: Position, seed: number): void {
    this.#tryMove(() => moveAtEnd(from, "run", seed));
    // A move closes the comparison, but the reader may want to pick another run.
    this.update({ comparison });
  }

  /** Puts the moves into the URL, so that reloading the page repeats them. */
  saveLink(): void {
    // Playback itself writes the step at which it pauses.
    const { step, goal } = this.playback;
    writeQuery({ [linkParameter]: this.#formatPlayedLink() }, goal === null ? undefined : step);
  }

  /** Shows a sentence in the status line. */
  readonly say = (notice: string): void => this.update({ notice });

  /** Whether the reader is in a lesson, and has added no move to those of its current slide. */
  get isFollowingLesson(): boolean {
    return this.place?.course === "followed";
  }

  /** Returns the number of steps that a move would keep if it were made now. */
  countKeptSteps(): number {
    const position = this.#requirePosition();
    return Math.min(countStepsBeforeMove(position, this.playback), position.branch.steps.length);
  }

  /** Returns the page's own trace, with its claim, unless a move has led away from it. */
  getUntouchedTrace(): Trace | null {
    const hasMoves = (this.state.position?.moves.length ?? 0) > 0;
    return hasMoves || this.starts.length > 0 ? null : this.page.data.trace;
  }

  /** Returns the branch without the steps that the Play button has computed ahead. */
  getPlayedBranch(): Branch {
    const position = this.#requirePosition();
    return cutBranch(position.branch, findEndOfMove(position, this.playback.played));
  }

  /** Returns the text of the status line, which may be empty. */
  describeStatus(): string {
    const { position, notice } = this.state;
    if (notice !== "" || position === null) return notice;

    // Some traces stop all faults, and go on in another model. Their branch ends at that step.
    const branchLength = position.branch.steps.length;
    if (countStepsBeforeMove(position, this.playback) > branchLength)
      return `Faults stop at step ${branchLength + 1}. A branch cannot begin later, because the model changes there.`;

    // A move's outcome is shown once all its steps have been played. A lesson draws its own conclusion.
    const hasUnplayedSteps = this.playback.played < this.stepCount - 1;
    if (hasUnplayedSteps || this.isFollowingLesson) return "";
    return position.outcome ?? "";
  }

  /** Encodes the moves as far as they have been played, or returns null if there are none. */
  #formatPlayedLink(): string | null {
    const { position } = this.state;
    if (position === null || position.moves.length === 0) return null;
    const playedCount = findEndOfMove(position, this.playback.played);
    // A slide is recognized by its moves, so a link with one more move would lead out of the lesson.
    if (this.isFollowingLesson || playedCount >= this.stepCount) return formatLink(position);
    return formatLink({ ...position, moves: [...position.moves, stopAfter(playedCount)] });
  }

  /** Plays a new move from its first step, or says why the move is impossible. */
  #tryMove(make: () => Position): void {
    const [error, position] = attempt(make);
    if (position === null) {
      this.say(describeMoveFailure(error));
      return;
    }
    this.#remember();
    // If time was running, it runs on after the move. Otherwise playback pauses at the move's end.
    const goal = this.playback.goal === "onward" ? "onward" : "end";
    this.#goTo({ position, step: position.moves.at(-1)!.after, goal });
  }

  /** Records what the page shows, so that Undo can return to it. */
  #remember(): void {
    if (this.state.position === null) return;
    this.update({ history: [...this.state.history, this.#takeSnapshot()], undone: [] });
  }

  #takeSnapshot(): Snapshot {
    const { start, linksByStart } = this.state;
    return {
      start,
      linksByStart,
      destination: pinDestination(this.#requirePosition(), this.playback),
    };
  }

  #restore({ destination, ...restored }: Snapshot): void {
    if (restored.start !== this.state.start)
      writeQuery({ start: formatStart(restored.start.index) });
    this.update(restored);
    this.#goTo(destination);
  }

  /** Call this before a command that removes moves from the URL. Undo alone would not survive a reload. */
  #keepInBrowserHistory(): void {
    this.saveLink();
    addHistoryEntry();
  }

  /**
   * Before a move at an earlier step, this ends the run where Play has left it. The link then says how long
   * that run was, so that Undo also restores it after a reload.
   */
  #dropUnplayedSteps(): Position {
    const position = this.#requirePosition();
    const playedCount = Math.min(this.playback.played + 1, position.branch.steps.length);
    const cutsRun = position.moves.at(-1)?.kind === "play" && this.countKeptSteps() < playedCount;
    return cutsRun ? makeMove(position, stopAfter(playedCount)) : position;
  }

  #goTo(destination: Destination): void {
    this.update({ position: destination.position, notice: "", comparison: null });
    this.playback.jump(placePlayhead(destination, prefersReducedMotion()));
  }

  #requirePosition(): Position {
    if (this.state.position === null) throw new Error("this page allows no move");
    return this.state.position;
  }
}
