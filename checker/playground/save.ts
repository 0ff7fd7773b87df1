/** Saves a branch as a file. Each function returns what to tell the reader. */

import { hasUserModule } from "#checker/variants/mutants.ts";
import type { Branch } from "./branch.ts";
import { saveBranch } from "./record.ts";
import { withEvents } from "#traces/render/counterexample.ts";

function download(name: string, text: string): void {
  const href = URL.createObjectURL(new Blob([text]));
  Object.assign(document.createElement("a"), { href, download: name }).click();
}

export async function saveTrace(branch: Branch): Promise<string> {
  const name = "what-if.trace.json";
  const trace = await saveBranch(branch);
  download(name, JSON.stringify(withEvents(trace)));
  const option = hasUserModule(trace.rules) ? " --variant FILE" : "";
  return `To verify it: npx quorate replay ${name}${option}`;
}

/** Returns the query that was saved in this page, if it is a copy that {@link savePage} made. */
export const readSavedQuery = (): string | undefined => document.documentElement.dataset["query"];

/** The start and the moves are in the URL's query, so that the page's links to its steps keep them. */
export function readQuery(): URLSearchParams {
  const [query, saved] = [new URLSearchParams(location.search), readSavedQuery()];
  // A copy shows its saved branch until a move has put its own query into the URL.
  return saved === undefined || query.has("copy") ? query : new URLSearchParams(`${saved}&copy`);
}

/** Sets parameters of the URL's query. Null removes one. */
export function writeQuery(values: Readonly<Record<string, string | null>>): void {
  const query = readQuery();
  for (const [name, value] of Object.entries(values))
    if (value === null) query.delete(name);
    else query.set(name, value);
  history.replaceState(null, "", Object.assign(new URL(location.href), { search: `${query}` }));
}

/** Saves a copy of this page, which makes the same moves when it is opened. */
export function savePage(): string {
  const copy = document.documentElement.cloneNode(true) as HTMLElement;
  copy.dataset["query"] = readQuery().toString();
  delete copy.dataset["ready"];
  download("what-if.html", `<!doctype html>${copy.outerHTML}`);
  return "Saved as what-if.html, which needs no other file.";
}
