/** Reports the progress of a command on standard error. */

import type { ProgressReporter } from "../../explore/progress-reporter.ts";

const plainLineIntervalMs = 5000;

export function createStatusLine(): ProgressReporter {
  const stream = process.stderr;
  let lastMs = performance.now();
  let isShown = false;
  const note = (text: string): void => {
    if (stream.isTTY) {
      stream.write(`\r\u001b[2K${text.slice(0, Math.max(20, (stream.columns || 100) - 1))}`);
      isShown = true;
    } else if (performance.now() - lastMs >= plainLineIntervalMs) {
      stream.write(`${text}\n`);
      lastMs = performance.now();
    }
  };
  const done = (): void => {
    if (isShown) stream.write("\r\u001b[2K");
    isShown = false;
  };
  return {
    note,
    print: (text) => {
      done();
      stream.write(`${text}\n`);
    },
    done,
  };
}
