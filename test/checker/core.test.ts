import assert from "node:assert/strict";
import { posix } from "node:path";

import { sumBy } from "es-toolkit";
import { test } from "vitest";

import { parseTranscript, readDocument } from "#test/documents/markdown.ts";

/** Lists the files of the repository that a source imports, also for their types. */
const listImports = (path: string, source: string): string[] =>
  [...source.matchAll(/ from "([.#][^"]+)";$/gm)].map(([, name = ""]) =>
    name.startsWith("#") ? name.slice(1) : posix.join(posix.dirname(path), name),
  );

test("the tour has at most three imports, which bring in at most 18,000 lines", () => {
  const tour = parseTranscript(readDocument("checker/README.md")).files.get("tour.ts")!;
  const files = new Set(listImports("tour.ts", tour));
  assert.ok(files.size <= 3);
  for (const path of files)
    for (const imported of listImports(path, readDocument(path))) files.add(imported);
  assert.ok(files.has("model/raft/step.ts"));
  const lines = sumBy([...files], (path) => readDocument(path).split("\n").length - 1);
  assert.ok(lines <= 18_000, `${files.size} files have ${lines} lines`);
});
