/**
 * The files that a check has saved (see files.ts), so that its output and its report can name them.
 */

import type { Trace } from "#traces/format/documents.ts";

export interface SavedTraceFiles {
  readonly directory: string;
  /** The names of the page and of each trace's JSON in that directory. */
  readonly page?: string;
  readonly traces: ReadonlyMap<Trace, string>;
  /** The files of an earlier check that are still there. */
  readonly earlier?: readonly string[];
}
