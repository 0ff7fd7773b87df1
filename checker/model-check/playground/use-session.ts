/**
 * Connects a {@link Session} to Preact. This hook holds the state between renderings, lets the model compute
 * more steps whenever playback runs out of them, and keeps the reader's moves in the URL.
 */

import { attempt } from "es-toolkit";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";

import { findOpeningStep } from "#traces/render/trace-viewer.tsx";
import { useUrlListener } from "#traces/render/html/page-helpers.tsx";
import { usePlayback } from "#traces/render/html/playback.ts";
import { describeMoveFailure, moveAtEnd, type Position } from "./moves.ts";
import { openStart, opensRunning, type Page } from "./open-start.ts";
import { presentPosition, type View } from "./present.ts";
import { Session, type SessionState, type UpdateState } from "./session.ts";

export function useSession(page: Page): { session: Session; view: View } {
  const [state, setState] = useState<SessionState>(() => ({
    ...openStart(page),
    comparison: null,
    linksByStart: {},
    history: [],
    undone: [],
  }));
  const update: UpdateState = (changes) => setState((current) => ({ ...current, ...changes }));
  const { position } = state;

  const view = useMemo(() => presentPosition(page.data, position), [position]);
  const stepCount = view.timeline.steps.length;
  // If a trace stops its faults, its branch ends at that step. The model then cannot continue the trace.
  const canContinue = position !== null && position.branch.steps.length === stepCount;
  const playback = usePlayback(view.timeline, {
    opensAt: view.isBranch ? stepCount - 1 : findOpeningStep(view.timeline, view.data),
    isLive: view.isBranch,
    extend: canContinue ? () => computeAhead(position, update) : undefined,
  });

  const session = new Session(page, state, update, playback, stepCount);
  useCurrentUrl(session);
  useLayoutEffect(() => {
    if (opensRunning(state)) playback.play("onward");
  }, []);
  return { session, view };
}

/** A browser refuses more than about ten changes of the URL in a second. At normal speed, a frame is longer. */
const minUrlIntervalMs = 300;

/** Keeps the URL and the execution on the screen in step, both while it plays and when the reader goes Back. */
function useCurrentUrl(session: Session): void {
  const { position } = session.state;
  const { step, goal } = session.playback;
  const written = useRef({ position, timeMs: 0, query: "" });

  useLayoutEffect(() => {
    function write(): void {
      session.saveLink();
      written.current = { position, timeMs: Date.now(), query: location.search };
    }
    const isOnlyLater = goal !== null && position === written.current.position;
    const waitMs = isOnlyLater ? written.current.timeMs + minUrlIntervalMs - Date.now() : 0;
    if (waitMs <= 0) return write();
    const timer = setTimeout(write, waitMs);
    return () => clearTimeout(timer);
  }, [position, step, goal]);

  // If only the step differs, as after a link to a step, playback follows the URL by itself.
  useUrlListener("popstate", () => {
    if (location.search !== written.current.query) session.followUrl();
  });
}

/** Appends further ticks to the branch, with random timeouts. Returns whether that was possible. */
function computeAhead(position: Position, update: UpdateState): boolean {
  const seed = Math.floor(Math.random() * 1e6);
  const [error, next] = attempt(() => moveAtEnd(position, "play", seed));
  if (next === null) update({ notice: `Paused. ${describeMoveFailure(error)}` });
  else update({ position: next });
  return next !== null;
}
