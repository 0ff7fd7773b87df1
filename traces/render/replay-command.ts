/** Words the command with which a page offers to replay its trace. */

import type { Trace } from "#traces/format/documents.ts";
import { quoteForShell } from "#traces/util/shell.ts";

/** The name under which a page saves its own trace. */
export const savedTraceName = "saved.trace.json";

/** Returns a command such as "npx quorate replay a.json --variant MODULE". A trace has no path of its module. */
export function formatReplayCommand(trace: Trace, path: string): string {
  const { rollout, claim } = trace;
  const variants = rollout ? [rollout.from, rollout.to] : [{ ...trace, name: trace.variant }];
  const modules = variants.filter(({ name, rules }) => rules.module && !name.startsWith("mutant:"));

  const words = [`npx quorate replay ${quoteForShell(path)}`];
  words.push(...modules.map(() => "--variant MODULE"));
  if (claim.propertyFile !== undefined && modules.length === 0)
    words.push(`--property ${quoteForShell(claim.propertyFile)}`);
  return words.join(" ");
}
