import { posix } from "node:path";

import { expect, test } from "vitest";

import { readDocument } from "#test/documents/markdown.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { checkCore } from "#test/support/core.ts";

/** Lists the files of the repository that a source imports, also for their types. */
const listImports = (path: string, source: string): string[] =>
  [...source.matchAll(/ from "([.#][^"]+)";$/gm)].map(([, name = ""]) =>
    name.startsWith("#") ? name.slice(1) : posix.join(posix.dirname(path), name),
  );

test("the tour loads the core and nothing above it", () => {
  const files = new Set(["checker/examples/tour.ts"]);
  for (const path of files)
    for (const imported of listImports(path, readDocument(path))) files.add(imported);
  expect(files.has("model/raft/step.ts")).toBe(true);
  for (const path of files) expect(path).not.toMatch(/^checker\/(?!core|examples)/);
});

async function listVerdicts(variant: string, names: string[], limits = new Limits()) {
  return (await checkCore({ variant, electionTick: 3 }, names, { limits })).verdicts;
}

test("the core refutes a write by a livelock, although nobody asked for a stable leader", async () => {
  expect(await listVerdicts("etcd-3.4", ["EventuallyCommitted"])).toStrictEqual(["violated"]);
});

test("the core says that a property holds only after a complete search", async () => {
  const names = ["ElectionSafety", "ElectionRounds:1"];
  expect(await listVerdicts("etcd-3.5", names)).toStrictEqual(["holds", "holds"]);
  const limits = new Limits({ maxStates: 20 });
  expect(await listVerdicts("etcd-3.5", names, limits)).toStrictEqual(["undecided", "undecided"]);
});
