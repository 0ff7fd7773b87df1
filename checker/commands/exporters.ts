/**
 * Defines the output formats of `quorate export --to`. Each exporter imports its code on demand,
 * because the command line needs only names and descriptions at startup.
 */

import type { Trace } from "../../traces/format/documents.ts";

export interface TraceExporter {
  readonly name: string;
  readonly description: string;
  readonly write: (trace: Trace) => Promise<string>;
}

export const traceExporters: readonly TraceExporter[] = [
  {
    name: "md",
    description: "the trace in Markdown",
    write: async (trace) =>
      (await import("../../traces/render/text-export.ts")).formatTraceAsMarkdown(trace),
  },
  {
    name: "log",
    description: "etcd's log lines",
    write: async (trace) =>
      (await import("../../traces/render/text-export.ts")).formatTraceAsLogLines(trace),
  },
  {
    name: "html",
    description: "a self-contained, interactive HTML report",
    write: async (trace) =>
      await (await import("../../traces/render/html/page.tsx")).renderTracePage(trace),
  },
  {
    name: "json",
    description: "the trace in JSON",
    write: async (trace) =>
      (await import("../../traces/format/write.ts")).serializeQuorateDocument(trace),
  },
];
