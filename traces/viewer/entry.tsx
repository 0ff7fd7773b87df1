/** The browser entry point. It hydrates the pre-rendered page from the embedded data. */

import { hydrate } from "preact";

import { readEmbeddedBlock } from "./shell.tsx";
import { PageView } from "./open-view.tsx";
import type { PageData } from "./open-view.tsx";

async function main(): Promise<void> {
  const container = document.getElementById("page");
  const text = await readEmbeddedBlock("data");
  if (container === null || text === null) throw new Error("the page has no embedded data");
  hydrate(<PageView data={JSON.parse(text) as PageData} />, container);
  document.documentElement.dataset["ready"] = "yes";
}

void main();
