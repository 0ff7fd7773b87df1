/** Defines how searches report their progress. */

export interface SearchProgress {
  readonly states: number;
  readonly transitions: number;
  readonly depth: number;
  readonly frontier: number;
  readonly statesPerSecond: number;
  readonly bytes: number;
}

/**
 * Reports progress on standard error. On a terminal it rewrites one line; otherwise it prints a
 * line every few seconds.
 */
export interface ProgressReporter {
  readonly show: (label: string, current: SearchProgress) => void;
  /** Shows a transient status message, such as the name of the current phase. */
  readonly note: (text: string) => void;
  /** Prints a line that later updates do not overwrite. */
  readonly print: (text: string) => void;
  /** Clears the progress line. */
  readonly done: () => void;
}

export function formatSearchProgress({
  states,
  statesPerSecond,
  depth,
  frontier,
  bytes,
}: SearchProgress): string {
  const formatRounded = (value: number): string => Math.round(value).toLocaleString("en");
  return (
    `${formatRounded(states)} states, ${formatRounded(statesPerSecond)} states/s, depth ${depth}, ` +
    `${formatRounded(frontier)} queued, ${Math.round(bytes / 2 ** 20)} MiB`
  );
}

const ignore = (): void => undefined;

export const silentProgressReporter: ProgressReporter = {
  show: ignore,
  note: ignore,
  print: ignore,
  done: ignore,
};
