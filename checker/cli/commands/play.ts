/** `quorate play`: writes a page in which a cluster runs, and the reader disturbs it. */

import { basename, dirname, join } from "node:path";

import type { Command } from "commander";

import { findModuleScript } from "#checker/variants/loading/load.ts";
import { saveReportFiles } from "#traces/format/write.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { saveExport } from "./export.ts";
import { createIntegerParser, type CommandContext } from "./options.ts";
import { loadNamedVariant } from "./trace-input.ts";

type PlayFlags = { members?: number; scenario?: string; out?: string };

export function addPlayCommand(program: Command, { out }: CommandContext): void {
  program
    .command("play")
    .description("write a page in which you drive a cluster by hand")
    .argument(
      "[variant]",
      'a name from "quorate list variants", or a file; default: the cluster of the incident',
    )
    .option("--members <n>", "cluster size, from 2 to 7", createIntegerParser(2))
    .option("--scenario <name>", 'start from a name in "quorate list scenarios", or a .json file')
    .option("--out <file>", "the file to write; default: traces-out/play/index.html")
    .action(async (name: string | undefined, flags: PlayFlags) => {
      if (flags.out === "-") throw new UsageError("--out -: expected a file, such as play.html.");
      const { listIncidentStarts, listStarts } = await import("#checker/playground/starts.ts");
      const { renderTracePage } = await import("#checker/playground/page.ts");

      const { out: file = join("traces-out", "play", "index.html"), ...model } = flags;
      const starts =
        name === undefined ? listIncidentStarts(model) : listStarts(loadNamedVariant(name), model);
      const { trace } = starts[0]!;
      const script = findModuleScript(trace.rules.module);
      const page = await renderTracePage(trace, { starts }, script);

      if (flags.out !== undefined) saveExport(file, page);
      else saveReportFiles(dirname(file), new Map([[basename(file), page]]));
      const note =
        script === null ? "" : " It contains the module's code, and every file that it imports.";
      out(`Open ${file} in a browser.${note}`);
    });
}
