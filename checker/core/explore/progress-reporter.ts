/** Defines how searches report their progress. */

import { noop } from "es-toolkit";

/**
 * Reports progress on standard error. On a terminal it rewrites one line; otherwise it prints a
 * line every few seconds.
 */
export interface ProgressReporter {
  /** Shows a transient status message, such as the name of the current stage. */
  readonly note: (text: string) => void;
  /** Prints a line that later updates do not overwrite. */
  readonly print: (text: string) => void;
  /** Clears the progress line. */
  readonly done: () => void;
}

export const silentProgressReporter: ProgressReporter = { note: noop, print: noop, done: noop };
