/** `quorate play`: writes a page in which a cluster runs, and the reader disturbs it. */

import { dirname, join } from "node:path";

import type { Command } from "commander";

import { saveReportFiles, sanitizeFileName } from "#traces/format/write.ts";
import { resolveVariant } from "#checker/check/options/setup.ts";
import { findModuleScript } from "#checker/variants/load.ts";
import { saveExport } from "./export.ts";
import { createIntegerParser, type CommandContext } from "./options.ts";

export function addPlayCommand(program: Command, { out }: CommandContext): void {
  program
    .command("play")
    .description("write a page in which you drive a cluster by hand")
    .argument("[variant]", 'a name from "quorate list variants", or a file', "raft-basic")
    .option("--nodes, --members <n>", "cluster size, from 2 to 7", createIntegerParser(2))
    .option("--scenario <name>", 'start from a name in "quorate list scenarios", or a .json file')
    .option("--out <file>", "the file to write (default: traces-out/play/VARIANT.html)")
    .action(
      async (name: string, options: { members?: number; scenario?: string; out?: string }) => {
        const variant = resolveVariant(name);
        const fileName = `${sanitizeFileName(variant.name)}.html`;
        const { out: file = join("traces-out", "play", fileName), ...model } = options;
        const { listStarts } = await import("#checker/playground/starts.ts");
        const starts = listStarts(variant, model);
        const script = findModuleScript(variant.rules.module);
        const { renderTracePage } = await import("#checker/playground/page.ts");
        const page = await renderTracePage(starts[0]!.trace, { starts }, script);
        if (options.out !== undefined) saveExport(file, page);
        else saveReportFiles(dirname(file), new Map([[fileName, page]]));
        const note =
          script === null ? "" : " It contains the module's code, and every file that it imports.";
        out(`Open ${file} in a browser.${note}`);
      },
    );
}
