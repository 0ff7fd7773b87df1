/** Tests that the values of an ITF export have the types that it declares for Apalache. */

import { expect } from "vitest";

import { check, exportTrace, type UserProperty } from "#checker/api.ts";
import { readExample } from "#test/checker/model-check/check/report/rows.ts";
import { slowTest } from "#test/support/suite.ts";

/** Returns a pattern for the types that a value can have. An empty sequence can have any elements. */
function inferType(value: unknown): string {
  if (typeof value === "string") return "Str";
  if (typeof value === "boolean") return "Bool";
  if (Array.isArray(value)) return `Seq\\(${inferCommonType(value)}\\)`;

  const object = value as Record<string, unknown[][]>;
  if ("#bigint" in object) return "Int";
  if ("#map" in object) return `Str -> ${inferCommonType(object["#map"].map(([, each]) => each))}`;
  const fields = Object.entries(object).map(([name, each]) => `${name}: ${inferType(each)}`);
  return `\\{ ${fields.join(", ")} \\}`;
}

const inferCommonType = (values: unknown[]): string =>
  `${[...new Set(values.map(inferType))].map((type) => `(?=${type})`).join("")}.+`;

async function findChangeOfMembers() {
  const property = {
    name: "NoLeader",
    description: "No member leads.",
    checkState: ({ members }) =>
      members.some(({ role }) => role === "leader") ? "one leads" : null,
  } satisfies UserProperty;
  const options = { scenario: "replace-member", property: [property] };
  return (await check("etcd-3.6", options)).traces["NoLeader"]!;
}

slowTest.for([
  ["a livelock", async () => readExample("livelock"), "inbox"],
  ["a change of members", findChangeOfMembers, "membership"],
] as const)("each variable of %s has its declared type", async ([, getTrace, variable]) => {
  const itf = JSON.parse(await exportTrace(await getTrace(), "itf")) as {
    "#meta": { varTypes: Record<string, string> };
    vars: string[];
    states: Record<string, unknown>[];
  };
  const { varTypes } = itf["#meta"];
  expect(itf.vars).toContain(variable);
  expect(Object.keys(varTypes)).toEqual(itf.vars);
  for (const state of itf.states)
    for (const name of itf.vars)
      expect(varTypes[name]).toMatch(RegExp(`^${inferType(state[name])}$`));
});
