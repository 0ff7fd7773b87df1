/**
 * Opens what a page's URL names. In `?start=2&what-if=5f1c09a2b7e4_14.timeout.2`, that is the second
 * lesson of a playground, and one move. The page of a trace has a single start, the end of that trace.
 */

import { attempt } from "es-toolkit";

import type { TracePageData } from "#traces/render/trace-page.ts";
import { prefersReducedMotion } from "#traces/render/html/playback.ts";
import { cutBranch, openBranch } from "./branch.ts";
import { runLesson, type Slide } from "./lesson.tsx";
import { loadPageModule, type EmbeddedModule } from "./modules.ts";
import { describeMoveFailure, followLink, linkParameter, type Position } from "./moves.ts";
import { readQuery, writeQuery } from "./save.ts";

/** What is embedded in a page. */
export interface Page {
  readonly data: TracePageData;
  readonly module: EmbeddedModule | undefined;
}

export type OpenedStart = {
  /** Its index among the starts of a playground. */
  readonly index: number;
  /** A lesson has several slides, free play has only its introduction, and a trace has none. */
  readonly slides: readonly Slide[];
} &
  /** `root` is the position before any move. */
  (
    | { readonly root: Position }
    /** The trace can be read, but allows no move. `refusal` says why. */
    | { readonly root: null; readonly refusal: string }
  );

interface Opening {
  readonly start: OpenedStart;
  /** The position after the URL's moves, or null if no move is possible. */
  readonly position: Position | null;
  /** Says what is wrong with the URL. It is empty otherwise. */
  readonly notice: string;
}

/** Opens the start that the URL names. */
export function openStart(page: Page): Opening {
  const { data, module } = page;
  const index = Number(readQuery().get("start"));
  const start = data.options?.starts?.[index];
  if (start === undefined && index !== 0) {
    writeQuery({ start: null, [linkParameter]: null });
    return { ...openStart(page), notice: "The link names a lesson that this page does not have." };
  }
  const { trace } = start ?? data;

  const [error, branch] = attempt(() => {
    loadPageModule(trace, module);
    return cutBranch(openBranch(trace), start?.opensAfter ?? Infinity);
  });
  if (branch === null)
    return {
      start: { index, slides: [], root: null, refusal: describeMoveFailure(error) },
      position: null,
      notice: "",
    };

  const root = { branch, moves: [] };
  const slides = start ? runLesson(start, root) : [];
  return { start: { index, root, slides }, ...followUrl(root) };
}

/** Time runs at once in free play, unless the page opens on earlier moves, or has something to say. */
export function opensRunning({ start, position, notice }: Opening): boolean {
  const isFreePlay = start.slides.length === 1;
  return isFreePlay && position === start.root && notice === "" && !prefersReducedMotion();
}

function followUrl(root: Position): Omit<Opening, "start"> {
  const link = readQuery().get(linkParameter);
  if (link === null) return { position: root, notice: "" };
  const [error, position] = attempt(() => followLink(root, link));
  if (position !== null) return { position, notice: "" };
  return {
    position: root,
    notice: `The link's branch is not shown. ${describeMoveFailure(error)}`,
  };
}
