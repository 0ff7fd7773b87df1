import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import type { VariantModule } from "#checker/model-check/modules/types.ts";

const directory = mkdtempSync(join(tmpdir(), "quorate-"));
// Several test files in one process share this directory, so it must outlive each of them.
process.on("exit", () => rmSync(directory, { recursive: true }));
let fileCount = 0;

export function writeFile(text: string, name = `m${++fileCount}.variant.mjs`): string {
  writeFileSync(join(directory, name), text);
  return join(directory, name);
}

/**
 * Writes a module whose step runs `body`. In `body`, `r` is the result of the built-in rules, and
 * `set(fields)` returns a copy of `r` with those fields of its node replaced. The module declares the
 * first field of each `own` in `body`.
 */
export function writeModule(body: string, preamble = ""): string {
  const own = [...body.matchAll(/own: \{ (\w+):/g)].map(([, field]) => `${field}: -1`);
  return writeFile(`${preamble}
    export const variant = { extends: "etcd-3.4", own: { ${own.join()} }, init: ({ timeout }) => ({ timeout }), step(node, input, rules, base) {
      const r = base(node, input, rules);
      const set = (fields) => ({ ...r, node: { ...r.node, ...fields } });
      ${body};
      return r;
    } };`);
}

export const unchanged: VariantModule = {
  extends: "etcd-3.4",
  step: (node, input, rules, base) => base(node, input, rules),
};

/** Writes a module that creates a marker file when loaded, so that a test can detect loading. */
export function writeLoadDetectingModule(): { file: string; wasLoaded: () => boolean } {
  const marker = join(directory, `loaded-${fileCount}`);
  const file = writeModule(
    "",
    `import fs from "node:fs"; fs.writeFileSync(${JSON.stringify(marker)}, "");`,
  );
  return { file, wasLoaded: () => existsSync(marker) };
}
