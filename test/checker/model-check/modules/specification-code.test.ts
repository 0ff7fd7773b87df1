/** Tests which helpers of a module have to run before a check passes. */

import { expect, test } from "vitest";

import { compileModule } from "#checker/model-check/modules/loading/compile.ts";
import { evaluateModule } from "#checker/model-check/modules/loading/evaluate.ts";
import { writeFile } from "./modules.support.ts";

const arrow = `const helper = (x) => x.a && x.b;`;
const specification = `invariants: [{ checkState: (s) => (helper(s) ? "bad" : null) }],`;

test.for([
  ["an invariant calls", false, arrow, specification, ""],
  ["is also exported", false, `export ${arrow}`, specification, ""],
  [
    "is a specification",
    false,
    `function helper(s) { return null; }`,
    `invariants: [{ checkState: helper }],`,
    "",
  ],
  [
    "another helper calls",
    false,
    `const inner = (x) => x.a && helper(x), helper = (x) => inner(x);`,
    specification,
    "",
  ],
  [
    "is a method",
    false,
    `class C { static f(x) { return x.a; } } const helper = (x) => C.f(x);`,
    specification,
    "",
  ],
  [
    "is frozen",
    false,
    `const o = Object.freeze({ f: (x) => x.a && x.b }), helper = (x) => o.f(x);`,
    specification,
    "",
  ],
  [
    "a factory of specifications gets",
    false,
    `const make = (f) => ({ checkState: f }), one = make((x) => x.a && x.b);`,
    `invariants: [one],`,
    "",
  ],
  [
    "another call gets",
    true,
    `const table = [], helper = table.push((x) => x.a && x.b);`,
    specification,
    "table[0](node)",
  ],
  ["allowsStart calls", false, arrow, `allowsStart: (nodes) => nodes.every(helper),`, ""],
  ["the step calls too", true, arrow, specification, "helper(node)"],
  [
    "the step reaches through another",
    true,
    `${arrow} const outer = (x) => helper(x);`,
    specification,
    "outer(node)",
  ],
  [
    "the step finds in a table",
    true,
    `${arrow} const table = []; table.push(helper);`,
    specification,
    "table[0](node)",
  ],
  [
    "the step reaches through init",
    true,
    arrow,
    "init: (node) => helper(node),",
    "variant.init(node)",
  ],
  ["nothing calls", true, `export ${arrow}`, "", ""],
] as const)("a helper that %s has to run: %s", ([, mustRun, helper, fields, step]) => {
  const file = writeFile(
    `${helper}\nexport const variant = { ${fields} step(node) { return ${step}; } };`,
  );
  const { statements } = evaluateModule(file, compileModule(file).script, true);
  const lines = new Set(statements.map(({ line }) => line));
  expect([...lines]).toEqual(mustRun ? [1, 2] : [2]);
});

test("the step has to run even if a specification refers to the variant", () => {
  const file =
    writeFile(`const mine = { invariants: [{ checkState: () => mine.own }], step(node) { return node; } };
    export { mine as variant };`);
  expect(evaluateModule(file, compileModule(file).script, true).statements).toHaveLength(1);
});
