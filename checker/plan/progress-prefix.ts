/** Tells the user, at the start of each line of progress, how far the whole check has come. */

import { partition } from "es-toolkit";

import { isAnsweredOrSkipped, isSkipped, type TaskState } from "./task-state.ts";

/** Returns a prefix such as "[3 of 12 searches done] ", or "" if there is only one search. */
export function formatProgressPrefix(states: readonly TaskState[]): string {
  const results = states.flatMap((state) => state.results);
  if (results.some(({ verdict }) => verdict === "violated"))
    return "[Found a violation. Press Ctrl-C to see it now] ";

  const needed = states.filter((state) => !isSkipped(state));
  if (needed.length === 1) return "";

  const answered = needed.filter(({ stage }) => stage === "answered");
  const done = `${answered.length} of ${needed.length} searches done`;
  return hasFinishedQuickPart(states) ? `[${done}; quick part: no violation] ` : `[${done}] `;
}

/** Tests whether a full check has finished the tasks that `--quick` would have run. */
function hasFinishedQuickPart(states: readonly TaskState[]): boolean {
  const [slow, quick] = partition(states, ({ task }) => task.hints?.isSlow === true);
  // `--effort` adds slow tasks to any suite, but only the suite of a change has a quick part.
  const isSuiteOfChange = slow[0]?.task.comparesWithBase === true;
  return isSuiteOfChange && quick.every(isAnsweredOrSkipped);
}
