/**
 * Saves each failure as soon as it is found, and again when it has been shrunk.
 *
 * A failure may have taken hours to find, so we never replace the file of another search, whether that
 * has finished or is still running. If NoPanic.json is taken, the next file is NoPanic-2.json.
 */

import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";

import { attempt, isEqual, omit, range } from "es-toolkit";

import type { Failure } from "#checker/real-code/failures/investigate.ts";
import type { SavedRun } from "#checker/real-code/failures/saved-run.ts";
import { propertyNames } from "#checker/real-code/run/properties.ts";
import { serializeQuorateDocument } from "#traces/format/write.ts";
import { removeOwnFile, saveFiles, saveIfAbsent } from "#traces/save/save-files.ts";
import { toSavedRun } from "./documents.ts";

export class FailureFiles {
  readonly paths = new Map<Failure, string>();
  /** The number in the name of each failure's file. A name without one counts as 1. */
  readonly #numbers = new Map<Failure, number>();

  constructor(readonly directory: string) {}

  /** @throws UsageError if the file cannot be written. */
  save(failure: Failure): void {
    const run = toSavedRun(failure);
    const text = serializeQuorateDocument(run, this.directory);

    let number = this.#numbers.get(failure);
    if (number === undefined) {
      number = 1;
      while (!saveIfAbsent(this.#pathOf(run, number), text)) number += 1;
    } else {
      saveFiles(this.directory, new Map([[nameFile(run, number), text]]));
    }
    this.#numbers.set(failure, number);
    this.paths.set(failure, this.#pathOf(run, number));
  }

  /** A search with the same seed finds the same failures again. We then keep only the earlier files. */
  removeDuplicates(): void {
    for (const [failure, number] of this.#numbers) {
      const run = toSavedRun(failure);
      const earlierPaths = range(1, number).map((earlier) => this.#pathOf(run, earlier));
      const original = earlierPaths.find((path) => hasSameRun(path, run));
      if (original === undefined) continue;
      removeOwnFile(this.#pathOf(run, number));
      this.paths.set(failure, original);
    }
  }

  /** Lists the runs that other searches have left in the folder. */
  listEarlierFiles(): string[] {
    const ownPaths = [...this.paths.values()];
    return globSync(`{${propertyNames.join(",")}}{,-*}.json`, { cwd: this.directory })
      .sort()
      .map((name) => join(this.directory, name))
      .filter((path) => !ownPaths.includes(path));
  }

  #pathOf(run: SavedRun, number: number): string {
    return join(this.directory, nameFile(run, number));
  }
}

const nameFile = ({ property }: SavedRun, number: number): string =>
  number === 1 ? `${property}.json` : `${property}-${number}.json`;

function hasSameRun(path: string, run: SavedRun): boolean {
  const [, saved] = attempt(
    () => JSON.parse(readFileSync(path, "utf8")) as Record<string, unknown>,
  );
  return saved !== null && isEqual(omit(saved, ["$schema", "checksum", "quorateVersion"]), run);
}
