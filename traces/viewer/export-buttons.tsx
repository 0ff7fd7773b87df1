/** Provides the buttons that copy a diagnosis and save a file. */

import { useState } from "preact/hooks";

import type { Explanation } from "../schema/explanation.ts";
import { renderExplanationMarkdown } from "../logs/diagnosis/render.ts";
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
