/**
 * Computes and reads the golden results of long searches, which are stored in test/golden. `npm run
 * figures` recomputes them.
 */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import { etcdVariants } from "../../model/cluster/variants.ts";
import type { VariantComparison } from "../../traces/format/documents.ts";
import { parseQuorateDocument } from "../../traces/format/read.ts";
import { runQuorate } from "../checker/commands/in-process.ts";
import { writeGoldenReductionSavings } from "../model/reductions/reduction-savings.ts";

export const repositoryRoot = join(fileURLToPath(new URL(".", import.meta.url)), "../..");
const goldenPath = (name: string): string => join(repositoryRoot, "test", "golden", `${name}.json`);

/**
 * The etcd variants to compare. The variants of 3.5 and 3.6 with non-default options are omitted,
 * because they give the same results as their 3.4 counterparts.
 */
const comparedVariants = etcdVariants
  .map(({ name }) => name)
  .filter((name) => !/^etcd-3\.[56]./.test(name));

interface GoldenComparison {
  readonly name: string;
  /** The arguments of `quorate compare`. */
  readonly args: readonly string[];
}

export const goldenVariantComparisons: readonly GoldenComparison[] = [
  { name: "variants", args: [...comparedVariants, "--network", "sync"] },
  {
    name: "election-ticks",
    args: ["etcd-3.1.4", "etcd-3.4+prevote", "--network", "sync", "--election-tick", "3..10"],
  },
];

/** Runs a comparison. Timings are removed, so the result is deterministic. */
export const computeGoldenVariantComparison = async ({
  name,
  args,
}: GoldenComparison): Promise<VariantComparison> =>
  parseComparison(await runCommand(["compare", ...args, "--format", "json", "--quiet"]), name);

/**
 * Returns a command's output. Exit code 3 is allowed, because some verdicts in a comparison may be
 * unknown.
 */
async function runCommand(args: readonly string[]): Promise<string> {
  const { code, out, err } = await runQuorate(...args);
  if (code !== 0 && code !== 3) throw new Error(`${args.join(" ")}: exit code ${code}\n${err}`);
  return out;
}

export const readGoldenVariantComparison = (name: string): VariantComparison =>
  parseComparison(readFileSync(goldenPath(name), "utf8"), name);

function parseComparison(text: string, name: string): VariantComparison {
  const parsed = parseQuorateDocument("quorate-comparison", text);
  if (!parsed.ok) throw new Error(`${name}: ${parsed.error}`);
  const { format, version, rows } = parsed.value;
  return { format, version, rows };
}

async function main(names: readonly string[]): Promise<void> {
  const selected =
    names.length === 0
      ? goldenVariantComparisons
      : goldenVariantComparisons.filter(({ name }) => names.includes(name));
  for (const comparison of selected) {
    process.stderr.write(`${comparison.name} …\n`);
    writeFileSync(
      goldenPath(comparison.name),
      `${JSON.stringify(await computeGoldenVariantComparison(comparison), null, 1)}\n`,
    );
  }
  if (names.length === 0 || names.includes("reductions")) await writeGoldenReductionSavings();
}

if (process.argv[1] === fileURLToPath(import.meta.url)) await main(process.argv.slice(2));
