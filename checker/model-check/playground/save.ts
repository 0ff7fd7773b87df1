/**
 * Saves the reader's execution as a link, a trace or a copy of the page.
 *
 * A page has no storage of its own, so the URL holds the reader's moves, as in
 * `?start=2&what-if=5f1c09a2b7e4_14.timeout.2#step=20`. A saved copy has no such URL, and therefore keeps the
 * query in an attribute of its <html> element. Each function that saves returns the message for the reader.
 */

import type { Trace } from "#traces/format/documents.ts";
import { withEvents } from "#traces/render/counterexample.ts";
import { formatStepUrlHash } from "#traces/render/html/page-helpers.tsx";
import { formatTraceReplayCommand, type ModuleFiles } from "#traces/render/replay-command.ts";

function download(name: string, text: string): void {
  const href = URL.createObjectURL(new Blob([text]));
  Object.assign(document.createElement("a"), { href, download: name }).click();
}

export function downloadTrace(trace: Trace, name: string, modules?: ModuleFiles): string {
  download(name, JSON.stringify(withEvents(trace)));
  return `To verify it: ${formatTraceReplayCommand(trace, name, modules)}`;
}

export async function copyLink(step: number): Promise<string> {
  writeQuery({}, step);
  try {
    await navigator.clipboard.writeText(location.href);
  } catch {
    return "The browser does not allow that. Copy the link from the address bar.";
  }
  return location.protocol === "file:"
    ? "The link is copied. It needs this file, so to send the execution to someone, use “Save page”."
    : "The link is copied.";
}

/** Returns the query that was saved in this page, if it is a copy that {@link downloadPage} made. */
export const readSavedQuery = (): string | undefined => document.documentElement.dataset["query"];

/** The start and the moves are in the URL's query, so that the page's links to its steps keep them. */
export function readQuery(): URLSearchParams {
  const [query, saved] = [new URLSearchParams(location.search), readSavedQuery()];
  // A copy shows its saved branch until a move has put its own query into the URL.
  return saved === undefined || query.has("copy") ? query : new URLSearchParams(`${saved}&copy`);
}

/** Sets parameters of the URL's query. Null removes one. With `step`, the URL selects that step. */
export function writeQuery(values: Readonly<Record<string, string | null>>, step?: number): void {
  const query = readQuery();
  for (const [name, value] of Object.entries(values))
    if (value === null) query.delete(name);
    else query.set(name, value);
  const hash = step === undefined ? location.hash : formatStepUrlHash(step);
  const url = Object.assign(new URL(location.href), { search: `${query}`, hash });
  if (url.href !== location.href) history.replaceState(null, "", url);
}

/**
 * Leaves the current URL behind as an entry in the browser's history. Later changes of the URL replace a new
 * entry, so the Back button restores the run even after a reload.
 */
export const addHistoryEntry = (): void => history.pushState(null, "", location.href);

/** Selects the step at which a copy was saved, unless its URL names another step or execution. */
export function restoreSavedStep(): void {
  const { step } = document.documentElement.dataset;
  const isAsSaved = location.hash === "" && !new URLSearchParams(location.search).has("copy");
  if (step !== undefined && isAsSaved) writeQuery({}, Number(step));
}

/** Saves a copy of this page, which makes the same moves when it is opened, and shows the same step. */
export function downloadPage(step: number): string {
  const copy = document.documentElement.cloneNode(true) as HTMLElement;
  copy.dataset["query"] = readQuery().toString();
  copy.dataset["step"] = String(step);
  delete copy.dataset["ready"];
  download("what-if.html", `<!doctype html>${copy.outerHTML}`);
  return "Saved as what-if.html, which needs no other file.";
}
