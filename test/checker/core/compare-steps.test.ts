/** Tests the written-out comparison of two steps against a generic one. */

import { expect, test } from "vitest";

import { comparedNodeFields, listDifferences } from "#checker/core/variant-steps/compare-steps.ts";
import type { RaftStepResult } from "#model/raft/inputs.ts";
import { buildNode } from "#test/support/builders.ts";

const membership = { voters: [1, 2], learners: [3] };
const runs = [{ term: 2, last: 7, change: { kind: "remove", member: 3 } }];
const peer = {
  id: 2,
  match: 3,
  next: 4,
  state: "probe",
  paused: false,
  recentActive: true,
  inflights: [5],
  sentCommit: 2,
  pendingSnapshot: 6,
};
const message = {
  type: "MsgApp",
  from: 1,
  to: 2,
  term: 2,
  logTerm: 1,
  index: 6,
  commit: 3,
  reject: false,
  rejectHint: 0,
  entries: runs,
  context: "",
  membership,
  own: { round: 1 },
};

/** A result in which every optional field is present. */
const full = {
  node: {
    ...buildNode(),
    log: { base: { term: 1, last: 6, membership }, runs },
    applied: 6,
    progress: [peer],
    votes: [{ from: 1, granted: true }],
    reads: { pending: [], postponed: [], count: 1 },
    membership,
    disk: { status: "idle" },
  },
  sent: [message],
  readStates: [{ context: "a", index: 3 }],
  error: "dropped",
  panic: "out of range",
  events: [],
  drawn: 0,
} as unknown as RaftStepResult;

/** Lists the copies of a value in which one number, flag or text differs, or one list is longer. */
function listMutations(value: unknown): unknown[] {
  if (typeof value === "number") return [value + 1];
  if (typeof value === "boolean") return [!value];
  if (typeof value === "string") return [`${value}!`];
  if (Array.isArray(value)) {
    const items: unknown[] = value;
    const changed = items.flatMap((item, i) =>
      listMutations(item).map((each) => items.with(i, each)),
    );
    return [...changed, [...items, items[0]]];
  }
  const fields = value as object;
  return Object.entries(fields).flatMap(([name, field]) =>
    listMutations(field).map((each) => ({ ...fields, [name]: each })),
  );
}

test("equal results do not differ, although they share no object", () => {
  expect(listDifferences(structuredClone(full), full)).toEqual([]);
});

test.for(["sent", "readStates", "error", "panic"] as const)(
  "any change of the output %s is noticed",
  (name) => {
    for (const changed of listMutations(full[name]))
      expect(listDifferences({ ...full, [name]: changed }, full)).toEqual([name]);
  },
);

test.for(comparedNodeFields)("any change of the member's %s is noticed", (name) => {
  for (const changed of listMutations(full.node[name]))
    expect(listDifferences({ ...full, node: { ...full.node, [name]: changed } }, full)).toEqual([
      name,
    ]);
});

test("the fields are listed in the order of comparedNodeFields", () => {
  const changes = comparedNodeFields.map((name) => [name, listMutations(full.node[name])[0]]);
  const node = { ...full.node, ...(Object.fromEntries(changes) as object) };
  expect(listDifferences({ ...full, node }, full)).toEqual(comparedNodeFields);
});
