/** Tests that a history which cannot fit in memory is refused before Node aborts. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";

import { range } from "es-toolkit";
import { expect, test, type TestContext } from "vitest";

import { checkLinearizability } from "#checker/analysis/jepsen/linearizability.ts";
import { parseClientHistory } from "#checker/analysis/jepsen/client-history.ts";
import { formatHistoryVerdict } from "#checker/analysis/jepsen/render/linearizability.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { spawnQuorate } from "#test/support/processes.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { unwrapOrThrowUsageError } from "#traces/util/usage-error.ts";

const formatEdn = (type: string, value: string) =>
  `{:process 0 :type :${type} :f :write :value ${value}}\n`;
const formatJson = (type: string, value: string) =>
  `{"process":0,"type":"${type}","f":"write","value":${value}}\n`;
const formatText = (type: string, value: string) => `0\t:${type}\t:write\t${value}\n`;

const formatWrites = (count: number, format = formatEdn, value = "1") =>
  (format("invoke", value) + format("ok", value)).repeat(count);

const smallHeap = { NODE_OPTIONS: "--max-old-space-size=64" };

function save(context: TestContext, content: string | Buffer): string {
  const file = join(createTempDirectory(context), "history");
  writeFileSync(file, content);
  return file;
}

async function validate(args: readonly string[], env: Record<string, string> = {}) {
  const { ended, out, err } = spawnQuorate(["validate", ...args, "--max-seconds", "1h"], env);
  return { code: await ended, out: out(), err: err() };
}

slowTest("a small file that unpacks beyond --max-memory gets one sentence", async (context) => {
  const part = gzipSync(
    range(10_000)
      .map((i) => formatWrites(10, formatEdn, `${i * i}`))
      .join(""),
  );
  const file = save(context, Buffer.concat(range(20).map(() => part)));
  const { code, err } = await validate([file, "--max-memory", "200MB"]);
  expect(code).toBe(2);
  expect(err).toMatch(/^quorate: .* does not fit in 200MB of memory, which --max-memory .*\n$/);
});

extendedTest.for([
  ["many events in EDN", () => formatWrites(200_000)],
  ["many events in JSON", () => formatWrites(200_000, formatJson)],
  ["many events as text", () => formatWrites(400_000, formatText)],
  ["one long vector", () => formatWrites(1, formatEdn, `[${"[] ".repeat(3e6)}]`)],
  ["one string of control characters", () => formatWrites(1, formatEdn, `"${"\t".repeat(8e6)}"`)],
] as const)("a history with %s does not overflow a small heap", async ([, create], context) => {
  const { code, err } = await validate([save(context, create())], smallHeap);
  expect(code).toBe(2);
  expect(err).toMatch(/^quorate: .* does not fit in Node's heap.*\n$/);
});

extendedTest("a history that fits is checked, even after one that does not", async (context) => {
  const files = [save(context, formatWrites(200_000)), save(context, formatWrites(10_000))];
  const { code, out } = await validate(files, smallHeap);
  expect(code).toBe(2);
  expect(out).toContain("is linearizable: 10,000 operations");
});

test.for([
  ["machine", /reached the --max-memory limit$/],
  ["heap", /reached the limit of Node's heap/],
] as const)("a search that fills the memory of the %s names that limit", ([limit, verdict]) => {
  const history = unwrapOrThrowUsageError(parseClientHistory("a.edn", formatWrites(3), {}));
  let nowMs = 0;
  const limits = new Limits({ findFullMemory: () => limit, nowMs: () => (nowMs += 1000) });
  expect(formatHistoryVerdict(checkLinearizability(history, limits))).toMatch(verdict);
});
