/** The fixed scenarios, and the variants that are crossed with them. */

import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

import { sortBy } from "es-toolkit";

import { repositoryRoot } from "../support/repository.ts";
import type { Pair } from "./compare.support.ts";

/**
 * The files in scenarios/, by the words that suggest that a variant acts in them. Rarer subjects
 * come first.
 */
const scenariosBySubject: readonly (readonly [RegExp, readonly string[]])[] = [
  [/MsgReadIndex|"readIndex"/, ["stale-read"]],
  [/MsgSnap|"snapshot"/, ["snapshot"]],
  [/MsgTimeoutNow|Transfer/, ["transfer"]],
  [/extends: ".*\+joint/, ["joint-swap"]],
  [/restart/, ["restart", "sole-voter"]],
  [/[mM]embership|\.change|ConfIndex/, ["promotion", "removal"]],
  [/propos|MsgProp/, ["write"]],
  [/[vV]ote|andidate/, ["second-vote", "stale-survivor", "terms-behind"]],
  [/MsgApp|commit|append/, ["stale-tail", "older-entry", "entries-behind"]],
  [/"tick"/, ["no-quorum"]],
];

export const scenarios = scenariosBySubject.flatMap(([, names]) => names);

/** Lists the repository's variant modules. The `description` of each is its source. */
export const listModules = (): { name: string; description: string }[] =>
  ["checker/examples", "test"]
    .map((name) => join(repositoryRoot, name))
    .flatMap((root) =>
      readdirSync(root, { recursive: true, encoding: "utf8" }).map((name) => join(root, name)),
    )
    .filter((path) => /(\.mjs|\.variant\.ts)$/.test(path))
    .map((name) => ({ name, description: readFileSync(name, "utf8") }))
    .filter(({ description }) => /^export const variant\b/m.test(description));

/** Pairs a variant with a scenario. One that counts timeouts has no bound on delays. */
export function createPair(variant: string, name: string): Pair {
  const scenario = join(import.meta.dirname, "scenarios", `${name}.json`);
  const isAsync = readFileSync(scenario, "utf8").includes('"expiries"');
  return isAsync ? { variant, scenario, network: "async" } : { variant, scenario };
}

/** Lists the scenarios, first those whose subject a text mentions. The seed breaks ties. */
export function rankScenarios(text: string, seed: number): string[] {
  const ranked = scenariosBySubject.flatMap(([words, names], position) =>
    names.map((name) => ({
      name,
      position: words.test(text) ? position : Infinity,
      lot: createHash("sha256").update(`${seed} ${name} ${text}`).digest("hex"),
    })),
  );
  return sortBy(ranked, ["position", "lot"]).map(({ name }) => name);
}
