/** Caches job results on disk, one file each, so that a sweep runs only new jobs. */

import { createHash } from "node:crypto";
import { readFileSync, readdirSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import type { SweepJobResult } from "../../traces/schema/sweep.ts";
import { parseDocument } from "../../traces/schema/read.ts";
import { writeFileAtomic } from "../../traces/schema/write.ts";
import { unwrap } from "../usage-error.ts";

export interface ResultCache {
  /** Returns null if the result is missing or unreadable. */
  readonly get: (id: string) => SweepJobResult | null;
  /** Stores a result, unless its search was stopped by time, memory or a signal. */
  readonly put: (id: string, answer: SweepJobResult) => void;
}

/** Returns the default location, inside the user's cache folder. */
const defaultCacheFolder = (): string =>
  join(process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"), "quorate", "sweeps");

/** Opens the cache of one source version. Results of other versions are ignored. */
export function openResultCache(
  folder: string = defaultCacheFolder(),
  sourceVersion: string,
): ResultCache {
  const own = join(folder, sourceVersion);
  return {
    get: (id) => {
      try {
        return parseJobResult(readFileSync(join(own, `${id}.json`), "utf8"));
      } catch {
        return null;
      }
    },
    put: (id, answer) => {
      if (!isReusable(answer)) return;
      unwrap(writeFileAtomic(own, `${id}.json`, JSON.stringify(answer)), "--store");
    },
  };
}

/** Parses an untrusted job result. Returns null if it matches no result schema. */
export function parseJobResult(text: string): SweepJobResult | null {
  for (const format of ["quorate-comparison", "quorate-report", "quorate-odds"] as const) {
    const read = parseDocument(format, text);
    if (read.ok) return read.value;
  }
  return null;
}

/** Tests whether a rerun would give the same answer: no search was stopped by time, memory or a signal. */
export function isReusable(answer: SweepJobResult): boolean {
  if (answer.format === "quorate-odds") return true;
  const searches = answer.format === "quorate-report" ? answer.explorations : answer.rows;
  return searches.every(({ stopReason }) => stopReason === null || stopReason === "states");
}

/** Returns the reason why a result is incomplete, or null if it is complete. */
export function stopReasonOf(answer: SweepJobResult): string | null {
  switch (answer.format) {
    case "quorate-comparison":
      return answer.rows[0]?.stopReason ?? null;
    case "quorate-report":
      return answer.explorations.find(({ stopReason }) => stopReason !== null)?.stopReason ?? null;
    case "quorate-odds":
      if ((answer.approximations ?? []).length > 0) return "approximate";
      return answer.truncatedProbability <= 1e-9 ? null : "states";
  }
}

/** Serializes with sorted keys, so that equal values have equal hashes. */
export const canonicalJson = (value: unknown): string =>
  JSON.stringify(value, (_key, inner: unknown) =>
    typeof inner !== "object" || inner === null || Array.isArray(inner)
      ? inner
      : Object.fromEntries(Object.entries(inner).sort(([a], [b]) => (a < b ? -1 : 1))),
  );

const digits = 24;

/** Returns a 96-bit hash. Among a billion values, a collision has a probability below 1e-11. */
export const contentHash = (text: string): string =>
  createHash("sha256").update(text).digest("hex").slice(0, digits);

/** Set by the build (esbuild's `define`); absent if quorate runs from its sources. */
declare const QUORATE_RULES_VERSION: string | undefined;

/**
 * Returns the hash of the sources. The build embeds the same hash in the package, so installed
 * copies and checkouts can share a sweep.
 */
export const getSourceVersion = (): string =>
  typeof QUORATE_RULES_VERSION === "string" ? QUORATE_RULES_VERSION : hashSourceFiles();

/** Hashes the sources of the model and the checker, ignoring line endings. */
export function hashSourceFiles(): string {
  const root = fileURLToPath(new URL("../../", import.meta.url));
  const texts = ["model", "checker"].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: "utf8" })
      .filter((name) => name.endsWith(".ts") && !name.includes("node_modules"))
      .sort()
      .map((name) => readFileSync(join(root, folder, name), "latin1").replaceAll("\r\n", "\n")),
  );
  return contentHash(texts.join("\u0000"));
}
