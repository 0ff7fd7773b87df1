/** Takes an explanation out of its page: as a page of its own, or as a text for an issue. */

import { useState } from "preact/hooks";

import type { Explanation } from "../explain/explanation.ts";
import { markdownOf } from "../explain/text.ts";
import type { RunData } from "./page-data.ts";
import { headOf } from "./page-data.ts";
import { Tool } from "./shell.tsx";

/** The answer and the trouble that it names: an issue has no room for everything. */
function issueText(explanation: Explanation): string {
  const { episodes, finding } = explanation;
  const own = episodes.filter(({ number }) => number === finding?.episode);
  return markdownOf({ ...explanation, episodes: own });
}

export function CopyTool({ explanation }: { readonly explanation: Explanation }) {
  const [says, setSays] = useState("Copy for an issue");
  const copy = (): void => {
    const told = (result: string) => () => setSays(result);
    navigator.clipboard.writeText(issueText(explanation)).then(told("Copied"), told("The browser forbids it"));
  };
  return <Tool title="As Markdown" onClick={copy}>{says}</Tool>;
}

export function SaveTool({ data }: { readonly data: RunData }) {
  const save = async (): Promise<void> => {
    const address = URL.createObjectURL(new Blob([await pageWith(data)], { type: "text/html" }));
    const link = document.createElement("a");
    link.href = address;
    link.download = "etcd.html";
    link.click();
    URL.revokeObjectURL(address);
  };
  return <Tool title="As a page of its own, to keep or to send" onClick={() => void save()}>Save</Tool>;
}

/** This page, with a run instead of the reader of files: its script draws whatever data it holds. */
async function pageWith(data: RunData): Promise<string> {
  const page = document.documentElement.cloneNode(true) as HTMLElement;
  delete page.dataset["ready"];
  const blockIn = (id: string): Element | null => page.querySelector(`#${id}`);
  blockIn("reader")?.remove();
  if (data.kind === "logs") blockIn("engine")?.remove();
  blockIn("page")?.replaceChildren();
  blockIn("data")?.replaceChildren(await deflated(JSON.stringify(data)));
  page.querySelector("title")?.replaceChildren(headOf(data).title);
  return `<!doctype html>${page.outerHTML}\n`;
}

/** As `blockOf` reads it. */
async function deflated(text: string): Promise<string> {
  const stream = new Blob([text]).stream().pipeThrough(new CompressionStream("deflate-raw"));
  const bytes = new Uint8Array(await new Response(stream).arrayBuffer());
  let binary = "";
  for (let at = 0; at < bytes.length; at += 4096)
    binary += String.fromCharCode(...bytes.subarray(at, at + 4096));
  return btoa(binary);
}
