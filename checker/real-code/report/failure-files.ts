/**
 * Saves each failure as soon as it is known, and again when it has been shrunk. A failure may have taken hours to
 * find, so the file of an earlier search is never replaced: the next one is called NoPanic-2.json.
 */

import { existsSync, globSync, readFileSync } from "node:fs";
import { join } from "node:path";

import { attempt, isEqual, omit, range } from "es-toolkit";

import type { Failure } from "#checker/real-code/failures/investigate.ts";
import type { SavedRun } from "#checker/real-code/failures/saved-run.ts";
import { propertyNames } from "#checker/real-code/run/properties.ts";
import { serializeQuorateDocument } from "#traces/format/write.ts";
import { removeOwnFile, saveFiles } from "#traces/save/save-files.ts";
import { toSavedRun } from "./documents.ts";

export class FailureFiles {
  readonly paths = new Map<Failure, string>();
  readonly #numbers = new Map<Failure, number>();

  constructor(private readonly directory: string) {}

  /** The failures that other searches have left in the folder. */
  get earlier(): string[] {
    const own = [...this.paths.values()];
    return globSync(`{${propertyNames.join(",")}}{,-*}.json`, { cwd: this.directory })
      .sort()
      .map((name) => join(this.directory, name))
      .filter((path) => !own.includes(path));
  }

  /** @throws UsageError if the file cannot be written. */
  save(failure: Failure): void {
    const run = toSavedRun(failure);
    const number = this.#numbers.get(failure) ?? this.#findFreeNumber(run);
    const text = serializeQuorateDocument(run, this.directory);
    saveFiles(this.directory, new Map([[nameFile(run, number), text]]));
    this.#numbers.set(failure, number);
    this.paths.set(failure, this.#locate(run, number));
  }

  /** Repeating a search finds the same failures. Their earlier files then serve, and the new copies go. */
  dropCopies(): void {
    for (const [failure, number] of this.#numbers) {
      const run = toSavedRun(failure);
      const earlier = range(1, number).map((each) => this.#locate(run, each));
      const original = earlier.find((path) => hasSameRun(path, run));
      if (original === undefined) continue;
      removeOwnFile(this.#locate(run, number));
      this.paths.set(failure, original);
    }
  }

  #findFreeNumber(run: SavedRun): number {
    let number = 1;
    while (existsSync(this.#locate(run, number))) number += 1;
    return number;
  }

  #locate(run: SavedRun, number: number): string {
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
