import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import test from "node:test";
import { fileURLToPath } from "node:url";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");

test("the lock file names no registry and the packages' install scripts are known", () => {
  const lock = readFileSync(join(root, "package-lock.json"), "utf8");
  assert.doesNotMatch(lock, /"resolved": "http/);
  const packages = Object.entries(
    (JSON.parse(lock) as { packages: Record<string, { hasInstallScript?: boolean }> }).packages,
  );
  const scripted = packages
    .filter(([, found]) => found.hasInstallScript === true)
    .map(([name]) => name);
  // msgpackr-extract is an optional, prebuilt native dependency of BullMQ.
  assert.deepEqual(scripted, ["node_modules/esbuild", "node_modules/msgpackr-extract"]);
});
