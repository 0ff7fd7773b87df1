/**
 * The sixth law of test/README.md, for each way in: every part of an input takes effect, or is an error.
 * The same variant, scenario, property or options are written as a file, an object, a class and so on.
 */

import * as fc from "fast-check";
import { expect, test } from "vitest";

import { check, exportTrace, UsageError, type VariantModule } from "#checker/api.ts";
import { readAllResults } from "#checker/model-check/check/executors/queue-results.ts";
import { createLocalExecutor } from "#checker/model-check/check/executors/this-thread.ts";
import { ThreadPool } from "#checker/model-check/check/executors/threads.ts";
import { buildReport } from "#checker/model-check/check/report/json.ts";
import { listNotes } from "#checker/model-check/check/report/remarks.ts";
import { runCheck } from "#checker/model-check/check/run-plan.ts";
import type { Executor } from "#checker/model-check/check/task.ts";
import { defineModule } from "#test/checker/model-check/check/support.ts";
import { writeFile } from "#test/checker/model-check/modules/modules.support.ts";
import { planFor, runPlan, scaleSamples } from "#test/support/plan.ts";
import { createSeededFastCheckOptions } from "#test/support/seeded.ts";
import { extendedTest, selectBySuite } from "#test/support/suite.ts";
import { scenarioFileSchema } from "#traces/format/input-files.ts";

const runs = selectBySuite({ fast: 3, slow: 8, extended: 60 });

// The forms of an object

const asGetters = (fields: object): PropertyDescriptorMap =>
  Object.fromEntries(
    Reflect.ownKeys(fields).map((key) => [key, { get: (): unknown => Reflect.get(fields, key) }]),
  );

/** Each gives an object with the same fields, which a spread or `JSON.stringify` may not see. */
const forms: ((fields: object) => object)[] = [
  (fields) => fields,
  (fields) => Object.create(fields) as object,
  (fields) => Object.assign(Object.create(null) as object, fields),
  (fields) => Object.defineProperties({}, asGetters(fields)),
  (fields) => {
    class Base {}
    Object.defineProperties(Base.prototype, asGetters(fields));
    return new (class extends Base {})();
  },
];
const anyForm = fc.constantFrom(...forms);

/** Gives a form to every object within a value. */
function reshape<T>(value: T, form: (typeof forms)[number]): T {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map((item: unknown) => reshape(item, form)) as T;
  if (Object.getPrototypeOf(value) !== Object.prototype) return value;
  return form(
    Object.fromEntries(
      Reflect.ownKeys(value).map((key) => [key, reshape(Reflect.get(value, key), form)]),
    ),
  ) as T;
}

// The same input in each form

const header = {
  format: "quorate-scenario",
  version: scenarioFileSchema.properties.version.const,
} as const;
const small = { ...header, name: "small", members: 2, electionTick: 3 };
const anyScenario = fc.record({
  name: fc.constant("small"),
  extends: fc.constantFrom("rejoin", "bootstrap"),
  members: fc.integer({ min: 2, max: 4 }),
  budgets: fc.record({ crashes: fc.nat(1), proposals: fc.nat(1) }, { requiredKeys: [] }),
});
const anyVariant = fc.record({
  name: fc.constant("mine"),
  extends: fc.constantFrom("etcd-3.4", "etcd-3.6"),
  rules: fc.record({ preVote: fc.boolean(), checkQuorum: fc.boolean() }, { requiredKeys: [] }),
});

test("a variant and a scenario get the same tasks in each form", async (context) => {
  const listTasks = (variant: never, scenario: never) =>
    planFor(variant, { scenario, properties: ["safety"] }).tasks;
  await fc.assert(
    fc.property(anyVariant, anyScenario, anyForm, (...[variant, scenario, form]) => {
      const documents = [variant, scenario].map((each) => ({ ...each, description: "Mine." }));
      const paths = documents.map((each, i) => writeFile(JSON.stringify(each), `input${i}.json`));
      const ofFiles = listTasks(...(paths as [never, never]));
      expect(listTasks(...(reshape(documents, form) as [never, never]))).toEqual(ofFiles);
      // Redis holds a task as JSON.
      expect(JSON.parse(JSON.stringify(ofFiles))).toEqual(ofFiles);
    }),
    createSeededFastCheckOptions(context, 4 * runs),
  );
});

/** The fields of a module as code. Its invariant is violated only if both that and `init` take effect. */
const listModuleFields = (isMarked: boolean, isChecked: boolean) => ({
  extends: '"etcd-3.6"',
  own: "{ isMarked: false }",
  init: `() => ({ own: { isMarked: ${isMarked} } })`,
  step: "(node, input, rules, base) => base(node, input, { ...rules, preVote: false })",
  invariants: isChecked
    ? `[{ name: "Unmarked", description: "", checkState: ({ members }) => members[0].own.isMarked ? "marked" : null }]`
    : "[]",
});

extendedTest(
  "a module gets the same verdict in each form, and on each executor",
  async (context) => {
    const options = { scenario: { ...small, properties: ["ElectionSafety"] }, maxStates: 300 };
    const throughJson: Executor = async (task, signal) => {
      const copy = (value: unknown) => JSON.parse(JSON.stringify(value)) as never;
      return readAllResults(copy(await createLocalExecutor()(copy(task), signal)), task);
    };

    const property = fc.property(
      fc.boolean(),
      fc.boolean(),
      anyForm,
      async (isMarked, isChecked, form) => {
        const fields = Object.entries(listModuleFields(isMarked, isChecked));
        const literal = `{ ${fields.map(([name, code]) => `${name}: ${code}`).join(", ")} }`;
        const getters = fields.map(([name, code]) => `get ${name}() { return ${code}; }`);
        const plainFile = writeFile(`export const variant = ${literal};`);
        const classFile = writeFile(
          `export const variant = new (class { ${getters.join(" ")} })();`,
        );
        const { variant } = (await import(plainFile)) as { variant: VariantModule };

        const plan = scaleSamples(planFor(classFile, options), 0.01);
        const threads = new ThreadPool({ threads: 1 });
        context.onTestFinished(() => threads.close());
        const rows = [
          await runPlan(planFor(plainFile, options)),
          await runPlan(planFor(reshape(variant, form), options)),
          await runCheck(plan, threads.execute),
          await runCheck(plan, throughJson),
        ];
        const verdicts = rows.map((row) => buildReport([row]).verdict);
        expect(verdicts).toEqual(rows.map(() => verdicts[0]));
        expect(verdicts[0] === "fail").toBe(isMarked && isChecked);
      },
    );
    const examples = [[true, true, forms.at(-1)!]] as never;
    await fc.assert(property, {
      ...createSeededFastCheckOptions(context, selectBySuite({ fast: 1, slow: 2, extended: 12 })),
      examples,
    });
  },
);

test.for(forms)("options and a property take effect in the form %#", async (form) => {
  class Never {
    readonly name = "Never";
    readonly description = "";
    readonly #reason = "always";
    checkState() {
      return this.#reason;
    }
  }
  const { summary } = await check("etcd-3.6", form({ scenario: small, property: new Never() }));
  expect(summary.culprit).toBe("Never");
});

// An unknown or unusable field

const invariant = { name: "Fine", description: "", checkState: () => null };
const member = (name: string) => ({ name, term: 1, log: [{ term: 1, last: 1 }] });

/** The arguments of a `check` that passes. */
const validArguments: [variant: object, options: object][] = [
  [
    { extends: "etcd-3.6", rules: { checkQuorum: false } },
    {
      scenario: { electionTick: 3, budgets: { crashes: 0 }, cluster: [member("a"), member("b")] },
      property: "NoPanic",
    },
  ],
  [
    defineModule({
      invariants: [invariant],
      timing: { skew: 1 },
      storage: {},
      step: (node) => ({ node, sent: [] }),
    }),
    { scenario: small, property: [{ ...invariant, name: "Other" }] },
  ],
];

/** Lists the objects and arrays within a value, each with a function that returns the value with that one replaced. */
function listParts(value: unknown): { part: object; replace: (other: object) => unknown }[] {
  if (typeof value !== "object" || value === null) return [];
  const withField = (key: string, field: unknown) =>
    Object.assign(Array.isArray(value) ? [] : {}, value, { [key]: field });
  const inner = Object.entries(value).flatMap(([key, field]) =>
    listParts(field).map(({ part, replace }) => ({
      part,
      replace: (other: object) => withField(key, replace(other)),
    })),
  );
  return [{ part: value, replace: (other) => other }, ...inner];
}

const unusable = [
  NaN,
  Infinity,
  1n,
  Symbol("value"),
  new Map([["a", 1]]),
  new Set([1]),
  new Date(0),
  /a/,
];

test.for(validArguments)("the arguments %# are valid", async (given) => {
  const [variant, options] = given as [never, object];
  await expect(check(variant, { ...options, maxStates: 1 })).resolves.toBeDefined();
});

test("an unknown field or an unusable value is an error, wherever it is", async (context) => {
  const places = validArguments.flatMap((given) => listParts(given).slice(1));
  const anyAddition = fc.record({
    key: fc.constantFrom<string | symbol>("Step", "chekState", "toJSON", Symbol("key")),
    value: fc.constantFrom<unknown>(...unusable, 1, null, undefined, () => ({})),
  });
  const anyChange = fc.oneof(
    anyAddition,
    fc.record({ key: fc.nat(), value: fc.constantFrom<unknown>(...unusable) }),
  );

  const property = fc.property(
    fc.constantFrom(...places),
    anyChange,
    anyForm,
    async ({ part, replace }, { key, value }, form) => {
      fc.pre(!Array.isArray(part));
      // A number selects one of the existing fields.
      const names = Object.keys(part);
      const name = typeof key === "number" ? (names[key % names.length] ?? "sync") : key;
      const [variant, options] = reshape(replace({ ...part, [name]: value }), form) as [
        never,
        never,
      ];
      await expect(check(variant, options)).rejects.toThrow(UsageError);
    },
  );
  await fc.assert(property, createSeededFastCheckOptions(context, 30 * runs));
});

const step = "step: (node) => ({ node, sent: [] })";
const never = '{ name: "Never", description: "", checkState: () => "always" }';
const fine = 'export const property = { name: "Fine", description: "", checkState: () => null };';

test.for([
  [
    `export const variant = { extends: "etcd-3.6", ${step} }; export const init = () => ({});`,
    "separate export",
  ],
  [`export const variant = { extends: "etcd-3.6", ${step}, ${step} };`, "Duplicate key"],
  [
    `export const variant = new (class { extends = "etcd-3.6"; step() {} static init() {} })();`,
    "static field",
  ],
])("a module's file is refused: %s", ([code, error]) => {
  expect(() => planFor(writeFile(code!))).toThrow(error);
});

test.for([
  `${fine} export const propertie = ${never};`,
  `${fine} export default [${never}];`,
  `${fine} export const checkTransition = () => "always";`,
  `export const property = new (class { name = "P"; description = ""; checkState() {} static checkTransition() {} })();`,
  `${fine} export const properties = [undefined];`,
])("a file of properties is refused: %s", (code) => {
  expect(() => planFor("etcd-3.6", { properties: [writeFile(code)] })).toThrow(UsageError);
});

test.for([
  `export const description = "Mine."; export const variant = { extends: "etcd-3.6", ${step} };`,
  `export const quorum = (node) => ({ node, sent: [] });
   export const variant = { extends: "etcd-3.6", step: (node) => quorum(node) };`,
  `class Mine { extends = "etcd-3.6"; static init = []; keep(node) { return { node, sent: Mine.init }; }
     step(node) { return this.keep(node); } }
   export const variant = new Mine();`,
])("a module may have helpers: %s", (code) => {
  expect(() => planFor(writeFile(code), { scenario: small })).not.toThrow();
});

test.for([
  `export const template = ${never}; export const property = { ...template, name: "Mine" };`,
  `export const property = new (class { name = "Mine"; description = "";
     explain() { return null; } checkState() { return this.explain(); } })();`,
])("a property may have helpers: %s", (code) => {
  expect(planFor("etcd-3.6", { properties: [writeFile(code)] }).request.named).toEqual(["Mine"]);
});

test("a property beside a variant is checked on request, and otherwise named in a note", () => {
  const file = writeFile(`export const variant = { extends: "etcd-3.6", ${step} }; ${fine}`);
  const listFor = (options: object) =>
    listNotes({
      request: planFor(file, { scenario: small, ...options }).request,
      results: [],
      advisoryResults: [],
    });
  expect(listFor({})).toEqual([expect.stringContaining('"property" was not checked')]);
  expect(listFor({ properties: [file] })).toEqual([]);
});

test.for([
  "{ ...node, votedFor: 0 }, input",
  "node, { ...input, votedFor: 0 }",
  'node, input.kind === "deliver" ? { ...input, message: { ...input.message, votedFor: 0 } } : input',
])("base refuses an unknown field: %s", async (given) => {
  const file = writeFile(`export const variant = { extends: "etcd-3.6",
    step: (node, input, rules, base) => base(${given}, rules) };`);
  const options = { scenario: small, property: "NoPanic", maxStates: 300 };
  await expect(check(file, options)).rejects.toThrow('unknown field "votedFor"');
});

test("a JSON file may not repeat a field", () => {
  const text = '{ "description": "\\"budgets\\": {", "budgets": { "crashes": 1 }, "budgets": {} }';
  const scenario = writeFile(text, "repeated.json");
  expect(() => planFor("etcd-3.6", { scenario })).toThrow(
    /column 65: the field "budgets" is repeated/,
  );
});

test("an object that contains itself is an error", async () => {
  const scenario = { ...header, budgets: {} };
  Object.assign(scenario.budgets, { scenario });
  await expect(check("etcd-3.6", { scenario })).rejects.toThrow(/budgets.scenario: .* cycle/);
});

test("a check that passes has no counterexample to export", async () => {
  await expect(exportTrace(null as never, "json")).rejects.toThrow("no counterexample");
});

// A module without a source

extendedTest("a module as an object can pass, but has no proof and no coverage", async () => {
  const variant = defineModule({
    step: (node, input, rules, base) => base(node, input, { ...rules, checkQuorum: false }),
  });
  const plan = planFor(variant, { maxEntries: 1 });
  const tasks = plan.tasks.filter(({ search }) => search.kind === "anyNetwork");
  const { verdict, results } = await runPlan(
    scaleSamples({ ...plan, tasks: [plan.tasks[0]!, ...tasks] }, 0.05),
  );
  expect(verdict).toBe("pass");
  const notChecked = {
    verdict: "not checked",
    reason: expect.stringContaining("pass its path") as string,
  };
  const ofProof = results.find(({ search }) => search.kind === "anyNetwork");
  expect([ofProof, results.at(-1)]).toMatchObject([
    notChecked,
    { ...notChecked, property: "CodeCoverage" },
  ]);
});

// What an error or a note says about an input

test("a misspelled suffix is corrected within its release", () => {
  expect(() => planFor("etcd-3.6-checkquorum")).toThrow(
    /mean etcd-3.6\+no-check-quorum.* plain etcd-3.6,/,
  );
});

test("a fault that the proof does not cover is named", async () => {
  const options = { delay: 1, transfers: 1, properties: ["safety"], maxStates: 10 };
  const { culprit } = await runPlan(planFor("etcd-3.6", options));
  expect(culprit!.notes!.join()).toContain("does not cover leader transfers");
});

test("a step that drops a declared field is blamed for it", async () => {
  const variant = defineModule({
    own: { count: 0 },
    init: () => ({}),
    step: (node) => ({ node: { ...node, own: {} }, sent: [] }),
    invariants: [
      { ...invariant, checkState: ({ members }) => (members[0]!.own!["count"] ? "counted" : null) },
    ],
  });
  await expect(check(variant, { scenario: small, property: "Fine" })).rejects.toThrow(
    "step has dropped",
  );
});
