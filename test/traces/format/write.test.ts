/** Tests writing documents to disk and choosing their file names. */

import { mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync, mkdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import * as fc from "fast-check";
import { expect, test } from "vitest";

import { serializeQuorateDocument, sanitizeFileName } from "#traces/format/write.ts";
import { writeFilesAtomic } from "#traces/save/atomic.ts";
import { toyLassoTrace } from "./toy-traces.ts";
import { matchUsageError } from "#test/support/assertions.ts";
import { createSeededFastCheckOptions } from "#test/support/seeded.ts";
import { UsageError } from "#traces/util/usage-error.ts";

function withTempDirectory(run: (directory: string) => void): void {
  const directory = mkdtempSync(join(tmpdir(), "quorate-write-"));
  try {
    run(directory);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

test("writes and overwrites a document without leaving temporary files", () => {
  withTempDirectory((directory) => {
    const out = join(directory, "new", "out");
    for (const name of ["trace.json", "trace.json"]) {
      writeFilesAtomic(out, [[name, serializeQuorateDocument(toyLassoTrace, out)]]);
      expect(readFileSync(join(out, name), "utf8")).toBe(
        serializeQuorateDocument(toyLassoTrace, out),
      );
      expect(readdirSync(out)).toStrictEqual([name]);
    }
  });
});

test("a failed write throws and leaves existing files intact", () => {
  withTempDirectory((directory) => {
    mkdirSync(join(directory, "taken", "inner"), { recursive: true });
    expect(() => writeFilesAtomic(directory, [["taken", "{}"]])).toThrow(
      matchUsageError(/taken: cannot be written \(.+\)\. Choose a writable directory/),
    );
    expect(readdirSync(directory)).toStrictEqual(["taken"]);
    writeFileSync(join(directory, "file"), "kept");
    expect(() => writeFilesAtomic(join(directory, "file"), [["x.json", "{}"]])).toThrow(UsageError);
    const files = Object.entries({ file: "new", "no/folder": "{}" });
    expect(() => writeFilesAtomic(directory, files)).toThrow(UsageError);
    expect(readdirSync(directory)).toStrictEqual(["file", "taken"]);
    expect(readFileSync(join(directory, "file"), "utf8")).toBe("kept");
  });
});

test("sanitized file names are safe and distinct", async (context) => {
  expect(sanitizeFileName("etcd-3.4+prevote")).toBe("etcd-3.4+prevote");
  await fc.assert(
    fc.property(fc.string(), fc.string(), (a, b) => {
      expect(sanitizeFileName(a)).toMatch(/^[A-Za-z0-9+_][A-Za-z0-9.+_-]{0,68}$/);
      expect(sanitizeFileName(a) === sanitizeFileName(b)).toBe(a === b);
    }),
    createSeededFastCheckOptions(context, 100),
  );
  for (const name of ["..", "/etc/passwd", "a\\b", "", "-rf", "a b", "x".repeat(500)]) {
    expect(sanitizeFileName(name)).toMatch(
      /^[A-Za-z0-9+_][A-Za-z0-9.+_-]*-?[0-9a-f]{8}$|^[0-9a-f]{8}$/,
    );
  }
});
