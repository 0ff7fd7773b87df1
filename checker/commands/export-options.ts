/** Declares the arguments and options of `quorate export` and `quorate replay`. */

import type { Command } from "commander";
import { Option } from "commander";

import type { ReplayCommandOptions } from "./export.ts";
import { traceExporters } from "./exporters.ts";
import type { CommandContext } from "./options.ts";

const variantHelp = "the variant module, or etcd-library, with which the trace was recorded";

export function addExportCommand(program: Command, { out }: CommandContext): void {
  const to = new Option(
    "--to, --format <format>",
    traceExporters.map(({ name, description }) => `${name}: ${description}`).join("; "),
  );
  program
    .command("export")
    .description("convert a trace to HTML, Markdown, logs or JSON")
    .argument("<trace>", "the trace file (JSON)")
    .addOption(to.choices(traceExporters.map(({ name }) => name)).makeOptionMandatory())
    .option("--variant <file>", variantHelp)
    .action(async (path: string, { format, variant }: { format: string; variant?: string }) => {
      const { verifyAndExportTrace: exportTrace, readTraceFile } = await import("./export.ts");
      out((await exportTrace(readTraceFile(path, variant), format, path)).replace(/\n$/, ""));
    });
}

export function addReplayCommand(program: Command, { out, setExitCode }: CommandContext): void {
  program
    .command("replay")
    .description("verify a trace against the model")
    .argument("<trace>", "the trace file (JSON)")
    .option("--variant <file>", variantHelp)
    .option(
      "--property <file>",
      "the file that defines the trace's property, if it is not built in",
    )
    .action(async (path: string, options: ReplayCommandOptions) => {
      const { runReplayCommand } = await import("./export.ts");
      setExitCode(await runReplayCommand(path, out, options));
    });
}
