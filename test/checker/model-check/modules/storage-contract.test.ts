/** Specifies what a module's `storage` must look like, and what its functions may return. */

import { attempt } from "es-toolkit";
import { expect, test } from "vitest";

import type { VariantModule } from "#checker/api.ts";
import { withStorage } from "#checker/model-check/modules/declarations/storage.ts";
import { HelperCallError } from "#checker/model-check/modules/step/helper-calls.ts";
import { check } from "#test/support/api.ts";
import { buildNode, buildRules } from "#test/support/builders.ts";
import { specify } from "#test/support/specify.ts";

test.for<[string, unknown]>([
  ["variant.storage: expected an object", null],
  ["variant.storage.hold: unknown field", { hold: () => true }],
  ["variant.storage.sync: expected a function", { sync: "background" }],
  ['storage.sync() returned "never"; expected "beforeSend"', { sync: () => "never" }],
  ["storage.sync() returned undefined", { sync: () => undefined }],
  [
    "storage.holds() returned 1; expected true or false",
    { sync: () => "background", holds: () => 1 },
  ],
  ["storage.writes() returned an object; expected an array", { writes: () => ({ term: 1 }) }],
  ["storage.writes() returned an array with string items", { writes: () => ["term"] }],
  ['storage.writes() returned the field "lead"', { writes: () => [{ lead: 1 }] }],
  ['storage.writes() returned the field "own.x"', { writes: () => [{ own: { x: 1 } }] }],
  ["a function of storage threw SyntaxError", { sync: (): unknown => JSON.parse("") }],
  ["storage.writes() returned term: undefined", { writes: () => [{ term: undefined }] }],
  ["malformed write: vote: expected a member ID", { writes: () => [{ vote: 9 }] }],
  ["malformed write: log", { writes: () => [{ log: [] }] }],
])("a module gets the error: %s", async ([message, storage]) => {
  const variant = { extends: "etcd-3.6", storage } as VariantModule;
  const scenario = "checker/examples/bugs/sole-voter.scenario.json";
  await expect(check({ variant, scenario }, { properties: ["NoPanic"] })).rejects.toThrow(message);
});

const stored = buildNode({ own: { kept: 1, lost: 1 } });

/** Takes a step that changes the term on a stalled disk. */
function isValidWrite([write, durable = ["kept"]]: [unknown, string[]?]): boolean {
  const step = (node: object) => ({ node: { ...node, term: 6 }, sent: [] });
  const stepOnDisk = withStorage(step as never, {
    durable,
    storage: { writes: () => [{}, write as never] },
  });
  const node = { ...stored, disk: { synced: stored, torn: [], status: "idle" } };
  const [error] = attempt((): unknown => Reflect.apply(stepOnDisk, null, [node, {}, buildRules()]));
  if (error !== null) expect(error).toBeInstanceOf(HelperCallError);
  return error === null;
}

specify("a write is valid", isValidWrite, {
  yes: {
    "it has every stored field": [
      { term: 6, vote: 1, log: stored.log, commit: 3, applied: 3, own: { kept: 1 } },
    ],
    "it has the whole own state": [{ own: stored.own }],
    "it has a whole node": [{ ...stored, reads: undefined, isApplyPaused: true }, []],
  },
  no: {
    "it is no object": [null],
    "it has only the ID of a node": [{ id: 1 }],
    "it has only the role": [{ role: "leader" }],
    "it has a volatile field": [{ own: { lost: 1 } }],
    "nothing of its own state is durable": [{ own: stored.own }, []],
    "its own state is no object": [{ own: 1 }],
    "its vote is undefined": [{ vote: undefined }],
    "its log is undefined": [{ log: undefined }],
    "its commit index is undefined": [{ commit: undefined }],
  },
});
