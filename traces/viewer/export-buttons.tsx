/** Buttons that export a report as standalone HTML or as Markdown. */

import { useState } from "preact/hooks";

import type { Explanation } from "../schema/explanation.ts";
import { markdownOf } from "../logs/diagnosis/render.ts";
import type { RunData } from "./page-data.ts";
import { headOf } from "./page-data.ts";
import { Tool } from "./shell.tsx";

/** Formats the summary and the main episode only, which is short enough for a bug report. */
function formatBugReport(explanation: Explanation): string {
  const { episodes, finding } = explanation;
  const mainEpisodes = episodes.filter(({ number }) => number === finding?.episode);
  return markdownOf({ ...explanation, episodes: mainEpisodes });
}

export function CopyTool({ explanation }: { readonly explanation: Explanation }) {
  const [label, setLabel] = useState("Copy as Markdown");
  const copy = (): void => {
    const showResult = (result: string) => () => setLabel(result);
    navigator.clipboard
      .writeText(formatBugReport(explanation))
      .then(showResult("Copied"), showResult("Clipboard access denied"));
  };
  return (
    <Tool title="Copy the summary for a bug report" onClick={copy}>
      {label}
    </Tool>
  );
}

/** Makes the browser save `content` as a file. */
export function download(fileName: string, content: Blob): void {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(content);
  link.download = fileName;
  link.click();
  URL.revokeObjectURL(link.href);
}

export function SaveTool({ data }: { readonly data: RunData }) {
  const save = async (): Promise<void> => {
    download("etcd.html", new Blob([await clonePageWithData(data)], { type: "text/html" }));
  };
  return (
    <Tool title="Save as a standalone HTML report" onClick={() => void save()}>
      Save
    </Tool>
  );
}

/** Returns a copy of this page that shows `data` instead of the file picker. */
async function clonePageWithData(data: RunData): Promise<string> {
  const page = document.documentElement.cloneNode(true) as HTMLElement;
  delete page.dataset["ready"];
  const findBlock = (id: string): Element | null => page.querySelector(`#${id}`);
  findBlock("reader")?.remove();
  if (data.kind === "logs") findBlock("engine")?.remove();
  findBlock("page")?.replaceChildren();
  findBlock("data")?.replaceChildren(await encodeBlock(JSON.stringify(data)));
  page.querySelector("title")?.replaceChildren(headOf(data).title);
  return `<!doctype html>${page.outerHTML}\n`;
}

/** Encodes text as an embedded block: raw deflate, then base64. */
async function encodeBlock(text: string): Promise<string> {
  const stream = new Blob([text]).stream().pipeThrough(new CompressionStream("deflate-raw"));
  const bytes = new Uint8Array(await new Response(stream).arrayBuffer());
  let binary = "";
  for (let offset = 0; offset < bytes.length; offset += 4096)
    binary += String.fromCharCode(...bytes.subarray(offset, offset + 4096));
  return btoa(binary);
}
