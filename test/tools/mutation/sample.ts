/**
 * Draws a uniform sample of Stryker's mutants and instruments the sources so that each mutant can
 * be enabled at run time.
 */

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

import { sortBy } from "es-toolkit";

export const mutatedDirectories = [
  "model/raft",
  "model/reductions",
  "checker/properties",
  "checker/methods/exhaustive",
];

/** A range of source text. Lines and columns start at 0. */
type Range = Record<"start" | "end", { line: number; column: number }>;

interface StrykerMutant {
  readonly id: string;
  readonly fileName: string;
  readonly location: Range;
  readonly replacement: string;
}

export interface MutantSample {
  /** The number of mutants that the sample was drawn from. */
  readonly population: number;
  readonly mutants: readonly StrykerMutant[];
  /**
   * The instrumented sources by path, in which `mutants[i]` takes effect if `isMutantActive(i)`
   * returns true.
   */
  readonly sources: Readonly<Record<string, string>>;
}

interface SourceFile {
  readonly name: string;
  readonly content: string;
  readonly mutate: true | Range[];
}

/**
 * The part of Stryker's API that we use. It is declared here so that type checking does not require
 * Stryker to be installed.
 */
interface Stryker {
  Instrumenter: new (logger: object) => {
    instrument(
      files: SourceFile[],
      options: object,
    ): Promise<{ files: SourceFile[]; mutants: StrykerMutant[] }>;
  };
}

async function instrument(files: SourceFile[], ignorers: object[]) {
  const packageName = "@stryker-mutator/instrumenter";
  const { Instrumenter } = (await import(packageName)) as Stryker;
  const logger = { debug() {}, info() {}, warn: console.warn, isDebugEnabled: () => false };
  const options = { plugins: null, excludedMutations: [], ignorers, noHeader: true };
  return new Instrumenter(logger).instrument(files, options);
}

const keyOf = (mutant: StrykerMutant) =>
  JSON.stringify([mutant.fileName, mutant.location, mutant.replacement]);

/** Draws `size` mutants without replacement. The same sources and seed give the same sample. */
export async function drawMutantSample(
  seed: string,
  size: number,
  directories = mutatedDirectories,
): Promise<MutantSample> {
  const files = directories
    .flatMap((directory) =>
      readdirSync(directory, { recursive: true, encoding: "utf8" }).map((name) =>
        join(directory, name),
      ),
    )
    .filter((name) => name.endsWith(".ts"))
    .map((name): SourceFile => ({ name, content: readFileSync(name, "utf8"), mutate: true }));
  // Ignore every mutant in this pass: Stryker then lists them without generating their code, which
  // is much faster.
  const population = (await instrument(files, [{ shouldIgnore: () => "listed only" }])).mutants;
  const ranked = population.map((mutant) => ({
    mutant,
    rank: createHash("sha256")
      .update(seed + keyOf(mutant))
      .digest("hex"),
  }));
  const drawn = new Set(
    sortBy(ranked, ["rank"])
      .slice(0, size)
      .map(({ mutant }) => mutant),
  );
  const mutants = population.filter((mutant) => drawn.has(mutant));

  const rangesIn = (name: string) =>
    mutants.filter((mutant) => mutant.fileName === name).map((mutant) => mutant.location);
  const instrumented = await instrument(
    files.map((file) => ({ ...file, mutate: rangesIn(file.name) })),
    [],
  );
  const idByKey = new Map(instrumented.mutants.map((mutant) => [keyOf(mutant), mutant.id]));
  const ids = mutants.map((mutant) => idByKey.get(keyOf(mutant)));
  assert.ok(!ids.includes(undefined), "Stryker did not instrument every sampled mutant");

  // Stryker also instruments unsampled mutants that lie within a sampled range. Disable those
  // permanently.
  const sources: Record<string, string> = {};
  for (const { name, content } of instrumented.files) {
    sources[name] = content
      .replace(/stryCov_\w+\("[^)]*\)/g, "0")
      .replace(/stryMutAct_\w+\("(\d+)"\)/g, (_, id: string) =>
        ids.includes(id) ? `isMutantActive(${ids.indexOf(id)})` : "false",
      );
  }
  return { population: population.length, mutants, sources };
}

/** Formats a mutant as its location, the original code and the replacement. */
export function formatMutant({
  fileName,
  location: { start, end },
  replacement,
}: StrykerMutant): string {
  const lines = readFileSync(fileName, "utf8").split("\n");
  const original = [...lines.slice(start.line, end.line), lines[end.line]!.slice(0, end.column)]
    .join("\n")
    .slice(start.column);
  const shorten = (code: string) => code.replace(/\s+/g, " ").slice(0, 120);
  return `${fileName}:${start.line + 1}:${start.column + 1}\n  - ${shorten(original)}\n  + ${shorten(replacement)}`;
}
