/**
 * Runs `quorate export RUN --to html` for a run that `quorate test` has saved.
 *
 * The file holds what each member did in each step, so we can draw it without the adapter. That lets a
 * maintainer look at a run from a bug report or from CI before building anything.
 */

import { parseSavedRun } from "#checker/real-code/failures/saved-files.ts";
import { renderRunPage } from "#checker/real-code/report/page.tsx";
import { UsageError } from "#traces/util/usage-error.ts";

interface RunExportOptions {
  readonly format: string;
  readonly variant?: readonly string[] | undefined;
}

/** @throws UsageError if the run is invalid, or an option applies only to traces. */
export function exportSavedRun(
  text: string,
  path: string,
  { format, variant }: RunExportOptions,
): Promise<string> {
  if (format !== "html")
    throw new UsageError(`${path}: a run of "quorate test" can be exported only with --to html.`);
  if (variant !== undefined)
    throw new UsageError(`${path}: --variant has no effect on a run of "quorate test".`);
  return renderRunPage(parseSavedRun(text, path));
}
