/** `quorate play`: writes a page in which a cluster runs, and the reader disturbs it. */

import { join } from "node:path";

import type { Command } from "commander";

import { findModuleScript } from "#checker/model-check/modules/loading/registry.ts";
import { parseDestination } from "#traces/save/destination.ts";
import { OutputFolder } from "#traces/save/output-folder.ts";
import { saveFile } from "#traces/save/save-files.ts";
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
    .option("--out <path>", "a folder or a .html file; default: traces-out/play")
    .action(async (name: string | undefined, flags: PlayFlags) => {
      const { out: path = join("traces-out", "play"), ...model } = flags;
      const kind = parseDestination(path, ["html"]);
      const folder = new OutputFolder(path, { isDefault: flags.out === undefined });
      const { listIncidentStarts, listStarts } =
        await import("#checker/model-check/playground/starts.ts");
      const { renderTracePage } = await import("#checker/model-check/playground/page.ts");

      const starts =
        name === undefined ? listIncidentStarts(model) : listStarts(loadNamedVariant(name), model);
      const { trace } = starts[0]!;
      const script = findModuleScript(trace.rules.module);
      const page = await renderTracePage(trace, { starts }, script);

      if (kind === "html") saveFile(path, page);
      else await folder.save(() => new Map([["index.html", page]]));
      const file = kind === "html" ? path : join(folder.path, "index.html");
      const note =
        script === null ? "" : " It contains the module's code, and what that uses of its imports.";
      out(`Open ${file} in a browser.${note}`);
    });
}
