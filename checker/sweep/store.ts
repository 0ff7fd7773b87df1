/** Known answers, a file each, so that a sweep asks only new questions. */

import { createHash } from "node:crypto";
import { readFileSync, readdirSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import type { JobResult } from "../../traces/schema/sweep.ts";
import { parseDocument } from "../../traces/schema/read.ts";
import { writeFileAtomic } from "../../traces/schema/write.ts";
import { unwrap } from "../usage-error.ts";

export interface ResultCache {
  /** null: there is no readable answer. */
  readonly get: (id: string) => JobResult | null;
  /** Keeps no answer that time, memory or a signal cut short: another run may find more. */
  readonly put: (id: string, answer: JobResult) => void;
}

/** The user's cache folder. */
const usual = (): string =>
  join(process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"), "quorate", "sweeps");

/** `rules`: the version of the sources; answers of other versions are ignored. */
export function openResultCache(folder: string = usual(), rules: string): ResultCache {
  const own = join(folder, rules);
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

/** The answer in a text that anybody may have written; null: there is none. */
export function parseJobResult(text: string): JobResult | null {
  for (const format of ["quorate-comparison", "quorate-report", "quorate-odds"] as const) {
    const read = parseDocument(format, text);
    if (read.ok) return read.value;
  }
  return null;
}

/** Tests whether a rerun would give the same answer: no search was stopped by time, memory or a signal. */
export function isReusable(answer: JobResult): boolean {
  if (answer.format === "quorate-odds") return true;
  const searches = answer.format === "quorate-report" ? answer.explorations : answer.rows;
  return searches.every(({ stopReason }) => stopReason === null || stopReason === "states");
}

/** Why its search stopped early; null: it did not. */
export function stopReasonOf(answer: JobResult): string | null {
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

/** JSON with sorted keys, so that equal values have equal texts and hashes. */
export const canonicalJson = (value: unknown): string =>
  JSON.stringify(value, (_key, inner: unknown) =>
    typeof inner !== "object" || inner === null || Array.isArray(inner)
      ? inner
      : Object.fromEntries(Object.entries(inner).sort(([a], [b]) => (a < b ? -1 : 1))),
  );

const digits = 24;

/** 96 bits: two of a billion values collide with a probability below 1e-11. */
export const contentHash = (text: string): string =>
  createHash("sha256").update(text).digest("hex").slice(0, digits);

/** Set by the build (esbuild's `define`); absent if quorate runs from its sources. */
declare const QUORATE_RULES_VERSION: string | undefined;

/**
 * The version of the sources. The build puts the same hash into the package, so that installed copies and
 * sources can work on one sweep.
 */
export const getSourceVersion = (): string =>
  typeof QUORATE_RULES_VERSION === "string" ? QUORATE_RULES_VERSION : hashSourceFiles();

/** A hash of all files of the model and the checker; line endings do not matter. */
export function hashSourceFiles(): string {
  const root = fileURLToPath(new URL("../../", import.meta.url));
  const texts = ["model", "checker"].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: "utf8" })
      .filter((name) => /\.(ts|wasm)$/.test(name))
      .sort()
      .map((name) => readFileSync(join(root, folder, name), "latin1").replaceAll("\r\n", "\n")),
  );
  return contentHash(texts.join("\u0000"));
}
