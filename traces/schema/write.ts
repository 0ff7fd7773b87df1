/** Writes a document completely or not at all. */

import { createHash, randomUUID } from "node:crypto";
import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

import { err } from "../util/result.ts";
import type { Result } from "../util/result.ts";
import type { QuorateDocument } from "./read.ts";

/** The same document gives the same bytes. */
export const serializeDocument = (document: QuorateDocument): string =>
  `${JSON.stringify(document, null, 1)}\n`;

/** Returns the path. */
export const writeDocument = (
  folder: string,
  name: string,
  document: QuorateDocument,
): Result<string> => writeFileAtomic(folder, name, serializeDocument(document));

/**
 * Makes the folder if it is missing. The text goes to a temporary file beside its place, which is then
 * renamed, so that nobody ever sees half of it.
 */
export function writeFileAtomic(folder: string, name: string, text: string): Result<string> {
  const path = join(folder, name);
  const temporary = join(folder, `.${name.slice(0, 100)}.${randomUUID()}.tmp`);
  try {
    makeFolder(folder);
    writeFileSync(temporary, text, { flush: true });
    renameSync(temporary, path);
    return { ok: true, value: path };
  } catch (error) {
    if (existsSync(temporary)) rmSync(temporary);
    return err(
      `${path}: cannot be written (${describeSystemError(error)}). Give a folder that you may write to.`,
    );
  }
}

/** In folders such as /proc, Node's recursive version never returns. */
export function makeFolder(folder: string): void {
  if (existsSync(folder)) return;
  makeFolder(dirname(folder));
  try {
    mkdirSync(folder);
  } catch (error) {
    // Another process may have made it meanwhile.
    if (!existsSync(folder)) throw error;
  }
}

/** What the system says, without its repetition of the path. */
export const describeSystemError = (error: unknown): string =>
  error instanceof Error ? error.message.replace(/, \w+(?: '.*')?$/, "") : String(error);

/** The file of a trace: `etcd-3.1.4.rejoin.ElectionSafety.trace.json`. */
export const traceFileName = (trace: {
  readonly variant: string;
  readonly scenario: string;
  readonly property: string;
}): string =>
  `${[trace.variant, trace.scenario, trace.property].map(sanitizeFileName).join(".")}.trace.json`;

/**
 * A name as part of a file's name: no separators, no leading dot, no spaces, not too long. If it had to
 * change, it ends in a hash of the original, so that two names never share a file.
 */
export function sanitizeFileName(name: string): string {
  const safe = name
    .replaceAll(/[^A-Za-z0-9.+_-]/g, "-")
    .replace(/^[.-]+/, "")
    .slice(0, 60);
  if (safe === name && safe !== "") return safe;
  const hash = createHash("sha256").update(name).digest("hex").slice(0, 8);
  return safe === "" ? hash : `${safe}-${hash}`;
}
