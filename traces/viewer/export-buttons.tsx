/** Provides the buttons that export a report as standalone HTML or as Markdown. */

import { useState } from "preact/hooks";

import type { Explanation } from "../schema/explanation.ts";
import { renderExplanationMarkdown } from "../logs/diagnosis/render.ts";
import type { ExecutionPageData } from "./page-data.ts";
import { buildPageHeaderData } from "./page-data.ts";
import { ToolbarButton } from "./page-helpers.tsx";

/**
 * Formats a diagnosis as Markdown. To keep the text short enough for a bug report, it includes only
 * the summary and the outage that the summary describes.
 */
function formatBugReport(explanation: Explanation): string {
  const { episodes, finding } = explanation;
  const mainEpisodes = episodes.filter(({ number }) => number === finding?.episode);
  return renderExplanationMarkdown({ ...explanation, episodes: mainEpisodes });
}

/** Renders a button that copies the diagnosis to the clipboard as Markdown. */
export function CopyMarkdownButton({ explanation }: { readonly explanation: Explanation }) {
  const [label, setLabel] = useState("Copy as Markdown");
  const copy = (): void => {
    const showResult = (result: string) => () => setLabel(result);
    navigator.clipboard
      .writeText(formatBugReport(explanation))
      .then(showResult("Copied"), showResult("Clipboard access denied"));
  };
  return (
    <ToolbarButton title="Copy the summary for a bug report" onClick={copy}>
      {label}
    </ToolbarButton>
  );
}

/** Makes the browser save `content` as a file. */
export function saveBlobAsFile(fileName: string, content: Blob): void {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(content);
  link.download = fileName;
  link.click();
  URL.revokeObjectURL(link.href);
}

/** Renders a button that downloads the current view as a standalone HTML file. */
export function SaveReportButton({ data }: { readonly data: ExecutionPageData }) {
  const save = async (): Promise<void> => {
    saveBlobAsFile(
      "quorate-report.html",
      new Blob([await clonePageWithData(data)], { type: "text/html" }),
    );
  };
  return (
    <ToolbarButton title="Save as a standalone HTML report" onClick={() => void save()}>
      Save
    </ToolbarButton>
  );
}

/** Returns a copy of this page that shows `data` instead of the file picker. */
async function clonePageWithData(data: ExecutionPageData): Promise<string> {
  const page = document.documentElement.cloneNode(true) as HTMLElement;
  delete page.dataset["ready"];
  const findBlock = (id: string): Element | null => page.querySelector(`#${id}`);
  findBlock("reader")?.remove();
  if (data.kind === "logs") findBlock("engine")?.remove();
  findBlock("page")?.replaceChildren();
  findBlock("data")?.replaceChildren(await encodeBlock(JSON.stringify(data)));
  page.querySelector("title")?.replaceChildren(buildPageHeaderData(data).title);
  return `<!doctype html>${page.outerHTML}\n`;
}

/** Compresses text with raw deflate and encodes it as base64, for embedding in the page. */
async function encodeBlock(text: string): Promise<string> {
  const stream = new Blob([text]).stream().pipeThrough(new CompressionStream("deflate-raw"));
  const bytes = new Uint8Array(await new Response(stream).arrayBuffer());
  let binary = "";
  for (let offset = 0; offset < bytes.length; offset += 4096)
    binary += String.fromCharCode(...bytes.subarray(offset, offset + 4096));
  return btoa(binary);
}
