/** Exports a trace as etcd log lines. */

import type { Trace } from "#traces/format/documents.ts";

/**
 * Formats the log output of a trace. Each line is prefixed with the tick and the member's name, as
 * in `tick 12 mn-0: 4bc7141c11bf71da became leader at term 152`.
 */
export const formatTraceAsLogLines = (trace: Trace): string =>
  trace.steps
    .flatMap(({ tick, member, logLines }) =>
      logLines.map((text) => `tick ${tick} ${member}: ${text}\n`),
    )
    .join("");
