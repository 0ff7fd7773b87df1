/**
 * Keeps two commands that run at the same time from saving over each other. For example:
 *
 *     quorate check etcd-3.6 --members 3 &     Report  traces-out/etcd-3.6/index.html
 *     quorate check etcd-3.6 --members 5 &     Report  traces-out/etcd-3.6-2/index.html
 *
 * A command notes the folder's files when it begins. If one that it is about to replace has changed since,
 * another command has saved it, and has printed its path. No lock is held while a command searches, so one
 * that is killed blocks nobody.
 */

import { lstatSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";

import { attempt } from "es-toolkit";

import { rejectInputAsOutput } from "#traces/util/files.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { createWriteError, ensureDirectory } from "./atomic.ts";
import { clearFile, isOwnFile, saveFiles, type FileTexts } from "./save-files.ts";

/**
 * The folder to which a command saves. Create it when the command begins. Only `clear` and `save`
 * change the disk.
 */
export class OutputFolder {
  #path: string;
  readonly #isDefault: boolean;
  /** The version of each file that was there at first, or that this command has saved. */
  readonly #versions = new Map<string, string | null>();

  /**
   * @param isDefault - Set this if the user did not name the folder. If it is taken, we then use a new
   *   one beside it.
   */
  constructor(path: string, { isDefault = false } = {}) {
    this.#path = path;
    this.#isDefault = isDefault;
    const [, names] = attempt(() => readdirSync(path));
    this.#remember(names ?? []);
  }

  /** Saving can change the path of a default folder, so print it afterwards. */
  get path(): string {
    return this.#path;
  }

  /** Tests whether a file with such a name was there at first, and is not as quorate wrote it. */
  hasUserFile(isSelected: (name: string) => boolean): boolean {
    const names = [...this.#versions.keys()].filter(isSelected);
    return names.some((name) => !isOwnFile(join(this.#path, name)));
  }

  /**
   * Checks that files with these names can be saved later, and removes those of an earlier command.
   *
   * @throws UsageError if a file is in the way, or the folder cannot be written.
   */
  async clear(names: readonly string[]): Promise<void> {
    await whileLocked(this.#path, () => {
      for (const name of names) clearFile(join(this.#path, name));
      this.#remember(names);
    });
  }

  /**
   * Saves all of the files or none. A later call may replace them. It should return all files again,
   * because those of an earlier call stay behind if the path changes.
   *
   * @param render - Returns the files. It is called again if the path changes, since they may name it.
   * @throws UsageError if a file is in the way, or cannot be written.
   */
  async save(render: (directory: string) => FileTexts | Promise<FileTexts>): Promise<void> {
    const files = await render(this.#path);
    if (await whileLocked(this.#path, () => this.#saveUnlessTaken(files))) return;

    if (!this.#isDefault)
      throw new UsageError(
        `${this.#path}: another command has saved its files here while this one ran. Give each its own --out.`,
      );
    this.#path = createSibling(this.#path);
    this.#versions.clear();
    await this.save(render);
  }

  #saveUnlessTaken(files: FileTexts): boolean {
    for (const name of files.keys()) {
      const version = readVersion(join(this.#path, name));
      if (version !== null && version !== this.#versions.get(name)) return false;
    }
    saveFiles(this.#path, files);
    this.#remember(files.keys());
    return true;
  }

  #remember(names: Iterable<string>): void {
    for (const name of names) this.#versions.set(name, readVersion(join(this.#path, name)));
  }
}

/** Returns a string that changes whenever a file is saved, or null if the file is absent or empty. */
function readVersion(path: string): string | null {
  const [, stats] = attempt(() => lstatSync(path, { bigint: true }));
  return stats === null || stats.size === 0n ? null : `${stats.ino} ${stats.mtimeNs}`;
}

/** Creates the first of PATH-2, PATH-3 and so on that does not exist. */
function createSibling(path: string): string {
  let number = 2;
  while (!tryToCreate(`${path}-${number}`)) number += 1;
  return `${path}-${number}`;
}

/** Writing takes a fraction of this. A lock that lasts longer was left by a command that was killed. */
const maxLockMs = 5000;
const retryMs = 20;

async function whileLocked<Value>(directory: string, act: () => Value): Promise<Value> {
  rejectInputAsOutput(directory);
  const [error] = attempt(() => ensureDirectory(directory));
  if (error !== null) throw createWriteError(directory, error);

  const lock = join(directory, ".quorate-lock");
  for (let ms = 0; ms < maxLockMs && !tryToCreate(lock, directory); ms += retryMs)
    await setTimeout(retryMs);
  try {
    return act();
  } finally {
    rmSync(lock, { recursive: true, force: true });
  }
}

/** Creates a directory, or returns false if it exists. Of several processes, only one succeeds. */
function tryToCreate(directory: string, pathInError = directory): boolean {
  const [error] = attempt<void, NodeJS.ErrnoException>(() => mkdirSync(directory));
  if (error !== null && error.code !== "EEXIST") throw createWriteError(pathInError, error);
  return error === null;
}
