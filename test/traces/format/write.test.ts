/** Tests writing documents to disk and choosing their file names. */

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync, mkdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import fc from "fast-check";
import { test } from "vitest";

import {
  serializeQuorateDocument,
  sanitizeFileName,
  formatTraceFileName,
  writeFilesAtomic,
} from "#traces/format/write.ts";
import { toyLassoTrace } from "./toy-traces.ts";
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
    for (const name of [formatTraceFileName(toyLassoTrace), formatTraceFileName(toyLassoTrace)]) {
      writeFilesAtomic(out, [[name, serializeQuorateDocument(toyLassoTrace, out)]]);
      assert.equal(
        readFileSync(join(out, name), "utf8"),
        serializeQuorateDocument(toyLassoTrace, out),
      );
      assert.deepEqual(readdirSync(out), [name]);
    }
  });
});

test("a failed write throws and leaves existing files intact", () => {
  withTempDirectory((directory) => {
    mkdirSync(join(directory, "taken", "inner"), { recursive: true });
    assert.throws(
      () => writeFilesAtomic(directory, [["taken", "{}"]]),
      /^UsageError: .*taken: cannot be written \(.+\)\. Choose a writable directory/,
    );
    assert.deepEqual(readdirSync(directory), ["taken"]);
    writeFileSync(join(directory, "file"), "kept");
    assert.throws(() => writeFilesAtomic(join(directory, "file"), [["x.json", "{}"]]), UsageError);
    const files = Object.entries({ file: "new", "no/folder": "{}" });
    assert.throws(() => writeFilesAtomic(directory, files), UsageError);
    assert.deepEqual(readdirSync(directory), ["file", "taken"]);
    assert.equal(readFileSync(join(directory, "file"), "utf8"), "kept");
  });
});

test("sanitized file names are safe and distinct", (context) => {
  assert.equal(sanitizeFileName("etcd-3.4+prevote"), "etcd-3.4+prevote");
  assert.equal(
    formatTraceFileName({
      variant: "etcd-3.1.4",
      scenario: "rejoin",
      claim: { property: "ElectionSafety" },
    }),
    "etcd-3.1.4.rejoin.ElectionSafety.trace.json",
  );
  fc.assert(
    fc.property(fc.string(), fc.string(), (a, b) => {
      assert.match(sanitizeFileName(a), /^[A-Za-z0-9+_][A-Za-z0-9.+_-]{0,68}$/);
      assert.equal(sanitizeFileName(a) === sanitizeFileName(b), a === b);
    }),
    createSeededFastCheckOptions(context, 100),
  );
  for (const name of ["..", "/etc/passwd", "a\\b", "", "-rf", "a b", "x".repeat(500)]) {
    assert.match(
      sanitizeFileName(name),
      /^[A-Za-z0-9+_][A-Za-z0-9.+_-]*-?[0-9a-f]{8}$|^[0-9a-f]{8}$/,
    );
  }
});
