/** The browser entry point. It hydrates the pre-rendered page from the embedded data. */

import { hydrate } from "preact";

import { readTextEmbeddedInPage } from "./page-helpers.tsx";
import { ExecutionViewer } from "./execution-viewer.tsx";
import { parsePageData } from "./page-data.ts";

async function main(): Promise<void> {
  const container = document.getElementById("page");
  const text = await readTextEmbeddedInPage("data");
  if (container === null || text === null) throw new Error("the page has no embedded data");
  hydrate(<ExecutionViewer data={parsePageData(text)} />, container);
  document.documentElement.dataset["ready"] = "yes";
}

void main();
