/** Specifies which statements count as code that never ran, in a module with options. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { expect, test } from "vitest";

import { recordCoverage } from "#checker/model-check/modules/coverage/coverage.ts";
import { compileModule } from "#checker/model-check/modules/loading/compile.ts";
import { evaluateModule } from "#checker/model-check/modules/loading/evaluate.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";

const once = "export const variant = build({ on: true, off: false });";

test.for<[string, string, boolean, string?]>([
  ["an option of the builder", "if (off) rare();", false],
  ["the other branch", "return on ? x : rare();", false],
  ["an operand", "off && rare(); on || rare();", false],
  ["a part of a condition", "if (x > 0 && !on && x < 5) rare();", false],
  ["what follows a return", "if (on) return x; rare();", false],
  ["a constant of the file", 'if (settings.mode === "b") rare();', false],
  ["an optional field", "if (settings?.old) rare();", false],
  [
    "a helper of a branch",
    "const inner = () => { rare(); }, outer = () => { inner(); }; if (off) outer();",
    false,
  ],
  ["a case", 'switch (settings.mode) { case "a": break; case "b": rare(); }', false],
  [
    "a case that another falls into",
    'switch (settings.mode) { case "a": if (x > 0) break; case "b": rare(); }',
    true,
  ],
  ["a helper with another use", "const f = () => { rare(); }; if (off) f(); if (x > 5) f();", true],
  ["a function after a return", "if (on) return f(); function f() { if (x > 5) rare(); }", true],
  [
    "a variable of a loop",
    "",
    true,
    "const all = []; for (const k of [1, 2]) all.push(() => { if (k === 2) rare(); }); export const variant = { step: all[0] }; build({}).step();",
  ],
  [
    "a constant that is not yet initialized",
    "",
    false,
    "const make = () => { const step = (x) => { if (x > 0 && later) rare(); }; step(0); const later = false; return { step }; }; export const variant = make(); build({}).step();",
  ],
  ["a field that would throw", "if (x > 5 && settings.none.on) rare();", true],
  ["a branch within the chosen one", "if (on) { if (x > 5) rare(); }", true],
  ["an option that does not decide", "if (off || x > 5) rare();", true],
  ["an option that allows it", "if (on && x > 5) rare();", true],
  ["a variable that hides the option", "const off = x > 5; if (off) rare();", true],
  ["a return that is not certain", "if (on) { if (x > 0) return x; } rare();", true],
  [
    "a builder that a step calls",
    "if (off) rare();",
    true,
    "export const variant = { step: (x) => build({ off: x > 5 }).step(x) };",
  ],
  [
    "a builder with two calls",
    "if (off) rare();",
    true,
    `${once} export const other = build({ off: true });`,
  ],
])("%s: %s", ([, body, isDemanded, use = once], context) => {
  const file = join(createTempDirectory(context), "options.mjs");
  const lines = [
    'const settings = { mode: "a" }; const rare = Math.abs;',
    `const build = ({ on, off }) => ({ step(x) { ${body} } });`,
    use,
  ];
  writeFileSync(file, lines.join("\n"));
  const { exports, statements } = evaluateModule(file, compileModule(file).script, true);
  const [, ran] = recordCoverage(() => (exports["variant"] as { step(x: number): void }).step(1));
  const open = statements.filter(
    ({ bit, switchedOffBit }) => !(ran.statements & (bit | switchedOffBit)),
  );
  expect(open.some(({ isExempt }) => !isExempt)).toBe(isDemanded);
});
