/** Reports the progress of a command on standard error. */

import type { ProgressReporter } from "#checker/core/explore/progress-reporter.ts";

/** In a pipe, progress is only a sign of life after this long without any output. */
const maxSilenceMs = 30_000;

/** `makeRoom` must be called before any other output. */
export function createStatusLine(): ProgressReporter & { readonly makeRoom: () => void } {
  const stream = process.stderr;
  let lastMs = performance.now();
  let isShown = false;
  const note = (text: string): void => {
    if (stream.isTTY) {
      stream.write(`\r\u001b[2K${text.slice(0, Math.max(20, (stream.columns || 100) - 1))}`);
      isShown = true;
    } else if (performance.now() - lastMs >= maxSilenceMs) {
      stream.write(`${text}\n`);
      lastMs = performance.now();
    }
  };
  const done = (): void => {
    if (isShown) stream.write("\r\u001b[2K");
    isShown = false;
  };
  const makeRoom = (): void => {
    done();
    lastMs = performance.now();
  };
  const print = (text: string): void => {
    makeRoom();
    stream.write(`${text}\n`);
  };
  return { note, makeRoom, print, done };
}
