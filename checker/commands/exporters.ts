/**
 * The formats of `export --to`. The command line needs only their names, so each imports its code when
 * used.
 */

import type { Trace } from "../../traces/schema/documents.ts";

export interface TraceExporter {
  readonly name: string;
  readonly description: string;
  readonly write: (trace: Trace) => Promise<string>;
}

export const traceExporters: readonly TraceExporter[] = [
  {
    name: "md",
    description: "the trace, in Markdown",
    write: async (trace) =>
      (await import("../../traces/timeline/markdown.ts")).exportMarkdown(trace),
  },
  {
    name: "log",
    description: "etcd's log lines",
    write: async (trace) => (await import("../../traces/timeline/markdown.ts")).exportLog(trace),
  },
  {
    name: "html",
    description: "a page to look at and step through, in one file",
    write: async (trace) =>
      await (await import("../../traces/viewer/page.tsx")).renderTracePage(trace),
  },
  {
    name: "json",
    description: "the trace itself, as other programs read it",
    write: async (trace) => (await import("../../traces/schema/write.ts")).serializeDocument(trace),
  },
];
