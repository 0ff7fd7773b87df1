/**
 * Builds the command with which a page offers to replay its trace.
 *
 * A trace identifies a variant module only by its hash. The command must name the module's file, as in
 * `npx quorate replay trace.json --variant my-change.mjs`.
 */

import type { Trace } from "#traces/format/documents.ts";
import { quoteForShell } from "#traces/util/shell.ts";

/** The name under which a page saves its own trace. */
export const savedTraceName = "saved.trace.json";

/** The file of each module by its hash. A trace has only the hash. */
export type ModuleFiles = Readonly<Record<string, string>>;

/** Lists the hashes of the user's modules that a replay needs. */
export function listModuleHashes(trace: Trace): string[] {
  const { rollout } = trace;
  const variants = rollout ? [rollout.from, rollout.to] : [{ ...trace, name: trace.variant }];
  return variants.flatMap(({ name, rules }) =>
    name.startsWith("mutant:") ? [] : (rules.module ?? []),
  );
}

/** Returns a command such as "npx quorate replay a.json --variant b.mjs". MODULE stands for an unknown file. */
export function formatTraceReplayCommand(
  trace: Trace,
  path: string,
  files: ModuleFiles = {},
): string {
  const { claim } = trace;
  const modules = listModuleHashes(trace).map((hash) => files[hash] ?? "MODULE");

  const words = [`npx quorate replay ${quoteForShell(path)}`];
  words.push(...modules.map((file) => `--variant ${quoteForShell(file)}`));
  if (claim.propertyFile !== undefined && modules.length === 0)
    words.push(`--property ${quoteForShell(claim.propertyFile)}`);
  return words.join(" ");
}
