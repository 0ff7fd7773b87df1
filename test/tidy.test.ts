import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join, normalize } from "node:path";
import test from "node:test";
import { fileURLToPath } from "node:url";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");

interface Import {
  readonly from: string;
  readonly isTypeOnly: boolean;
}

const sources = ["model", "checker", "traces"].flatMap((folder) =>
  readdirSync(join(root, folder), { recursive: true, encoding: "utf8" })
    .filter((name) => /\.tsx?$/.test(name))
    .map((name) => join(folder, name)),
);

/** Imports of a source file: packages by name, files by their path from the root. */
function importsOf(file: string): readonly Import[] {
  const text = readFileSync(join(root, file), "utf8");
  const found = text.matchAll(/^(?:import|export) (type )?[^;]*?from "([^"]+)";/gms);
  return [...found].map(([, typeOnly, from = ""]) => ({
    from: from.startsWith(".") ? normalize(join(dirname(file), from)) : from,
    isTypeOnly: typeOnly !== undefined,
  }));
}

const folderOf = (path: string): string => path.split("/")[0] ?? "";

test("the model imports only itself and immer", () => {
  for (const file of sources.filter((path) => folderOf(path) === "model")) {
    for (const { from } of importsOf(file)) {
      assert.ok(folderOf(from) === "model" || from === "immer", `${file} imports ${from}`);
    }
  }
});

test("invariants take only types from the protocol code that they check", () => {
  for (const { from, isTypeOnly } of importsOf("checker/properties/invariants.ts")) {
    assert.ok(folderOf(from) !== "model" || isTypeOnly, `invariants.ts imports a value of ${from}`);
  }
});

test("the lock file names no registry and the packages' install scripts are known", () => {
  const lock = readFileSync(join(root, "package-lock.json"), "utf8");
  assert.doesNotMatch(lock, /"resolved": "http/);
  const packages = Object.entries(
    (JSON.parse(lock) as { packages: Record<string, { hasInstallScript?: boolean }> }).packages,
  );
  const scripted = packages
    .filter(([, found]) => found.hasInstallScript === true)
    .map(([name]) => name);
  // msgpackr's optional part in C: it comes ready in a package of its own, and bullmq does without.
  assert.deepEqual(scripted, ["node_modules/esbuild", "node_modules/msgpackr-extract"]);
});
