/** The browser entry point. It hydrates the pre-rendered page from the embedded data. */

import { hydrate } from "preact";

import { readTextEmbeddedInPage } from "./page-helpers.tsx";
import { ViewerApp } from "./file-drop-view.tsx";
import type { EmbeddedPageData } from "./file-drop-view.tsx";

async function main(): Promise<void> {
  const container = document.getElementById("page");
  const text = await readTextEmbeddedInPage("data");
  if (container === null || text === null) throw new Error("the page has no embedded data");
  hydrate(<ViewerApp data={JSON.parse(text) as EmbeddedPageData} />, container);
  document.documentElement.dataset["ready"] = "yes";
}

void main();
