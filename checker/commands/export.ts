/** `quorate export`: converts a trace to another format. */

import type { Command } from "commander";
import { Option } from "commander";

import type { Trace } from "../../traces/format/documents.ts";
import type { ModelClusterState } from "../../traces/format/record.ts";
import { formatUnknownNameError } from "../../traces/util/suggest.ts";
import { verifyTrace } from "../check/replay.ts";
import { findInvariant } from "../properties/properties.ts";
import { UsageError } from "../usage-error.ts";
import type { CommandContext } from "./options.ts";
import { readTraceFile, variantHelp } from "./replay.ts";

export interface TraceExporter {
  readonly name: string;
  readonly description: string;
  readonly write: (trace: Trace, states: readonly ModelClusterState[]) => Promise<string>;
}

/** The output formats. Each loads its renderer on demand. */
export const traceExporters: readonly TraceExporter[] = [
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
    name: "itf",
    description: "the Informal Trace Format of Apalache and Quint",
    write: async (trace, states) =>
      (await import("../../traces/render/itf.ts")).formatTraceAsItf(trace, states),
  },
  {
    name: "edn",
    description: "the client history of a trace with reads, in Jepsen's format",
    write: async (trace, states) =>
      (await import("../linearizability/client-history-export.ts")).formatClientHistory(
        trace,
        states,
      ),
  },
  {
    name: "json",
    description: "the trace in JSON",
    write: async (trace) =>
      (await import("../../traces/format/write.ts")).serializeQuorateDocument(trace),
  },
];

export function addExportCommand(program: Command, { out }: CommandContext): void {
  const to = new Option(
    "--to, --format <format>",
    traceExporters.map(({ name, description }) => `${name}: ${description}`).join("; "),
  );
  program
    .command("export")
    .description("convert a trace to HTML, logs, ITF, EDN or JSON")
    .argument("<trace>", "the trace file (JSON)")
    .addOption(to.choices(traceExporters.map(({ name }) => name)).makeOptionMandatory())
    .option("--variant <file>", variantHelp)
    .action(async (path: string, { format, variant }: { format: string; variant?: string }) => {
      out(
        (await verifyAndExportTrace(readTraceFile(path, variant), format, path)).replace(/\n$/, ""),
      );
    });
}

/**
 * Verifies a trace and converts it to one of the formats in {@link traceExporters}.
 *
 * @throws UsageError if the format is unknown or the trace does not replay.
 */
export async function verifyAndExportTrace(
  trace: Trace,
  format: string,
  where = "the trace",
): Promise<string> {
  const exporter = traceExporters.find(({ name }) => name === format);
  if (exporter === undefined)
    throw new UsageError(
      formatUnknownNameError(
        "format",
        format,
        traceExporters.map(({ name }) => name),
      ),
    );
  const found = verifyTrace(trace, findInvariant(trace.claim.property));
  if (!found.ok) throw new UsageError(`${where}: ${found.error}`);
  // The wording in the file is not verified, so it must not be shown as a result.
  return await exporter.write({ ...trace, reason: found.reason }, found.states);
}
