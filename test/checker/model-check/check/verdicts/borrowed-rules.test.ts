/** A verdict about a release must not rest on the rules of another. */

import { join } from "node:path";

import { range } from "es-toolkit";
import { expect, test } from "vitest";

import { runReplayCommand } from "#checker/cli/commands/replay.ts";
import { Random } from "#checker/core/random.ts";
import { drawStart } from "#checker/model-check/methods/sampling/starts.ts";
import type { ModelOptions } from "#checker/model-check/options/schema.ts";
import { resolveModelOptions, resolveVariant } from "#checker/model-check/options/setup.ts";
import { parseVariantDocument } from "#checker/model-check/options/variant-files.ts";
import { findBorrowedRules, modelsMembership } from "#model/cluster/variants/borrowed-rules.ts";
import type { VersionRules } from "#model/raft/rules.ts";
import { resolveWholeSample } from "#test/support/plan.ts";

test.for(["etcd-3.4", "etcd-3.4.23", "etcd-3.4+prevote", "etcd-3.4+append-time"])(
  "%s has no +joint, because its library would panic where the model does not",
  (name) => {
    expect(() => resolveVariant(`${name}+joint`)).toThrow(/then panics; expected etcd 3\.5/);
  },
);

test.for(["etcd-3.5.0+joint", "raft-basic+joint"])("%s exists", (name) => {
  expect(resolveVariant(name).rules.jointChanges).toBe("appendsLeave");
});

const cluster = ["a", "b", "c"].map((name) => ({ name, term: 1, log: [{ term: 1, last: 1 }] }));
const withVoters = (...voters: string[]): ModelOptions => ({
  scenario: { format: "quorate-scenario", version: 2, cluster, voters },
});

test.for<[string, ModelOptions]>([
  ["planned changes", { scenario: "replace-member" }],
  ["a change in a log", { scenario: "competing-changes", reconfigurations: 0 }],
  ["a budget of changes", { reconfigurations: 1 }],
  ["a learner", withVoters("a", "b")],
])("a scenario with %s needs etcd 3.4", ([, options]) => {
  for (const variant of ["etcd-3.1.4", "etcd-3.2", "etcd-3.3+prevote"])
    expect(() => resolveModelOptions(variant, options)).toThrow(/expected etcd 3\.4 or later/);
  expect(() => resolveModelOptions("etcd-3.4", options)).not.toThrow();
});

test("a list of voters that names every member needs no later rules", () => {
  expect(() => resolveModelOptions("etcd-3.3", withVoters("a", "b", "c"))).not.toThrow();
});

test("duplicated reads need etcd 3.1.5", () => {
  const options = { scenario: "reads", dup: 1 };
  expect(() => resolveModelOptions("etcd-3.1.4", options)).toThrow(/expected etcd 3\.1\.5/);
  expect(() => resolveModelOptions("etcd-3.1.4", { dup: 1 })).not.toThrow();
  for (const later of ["etcd-3.1.5", "etcd-3.1", "etcd-3.2.0"])
    expect(() => resolveModelOptions(later, options)).not.toThrow();
});

test("no release has lease reads without CheckQuorum", () => {
  expect(() => resolveModelOptions("etcd-3.6+lease-reads+no-check-quorum", {})).toThrow(
    /library refuses/,
  );
});

test("the random search changes the membership only from etcd 3.4 on", () => {
  const old = resolveVariant("etcd-3.3");
  function countChanging(name: string): number {
    const { setup, scope } = resolveWholeSample(name);
    const random = new Random(1);
    return range(20)
      .map((i) => drawStart({ ...scope, setup }, random, i % 2 === 0).setup.scenario)
      .filter((scenario) => findBorrowedRules({ variant: old, scenario }) !== null).length;
  }
  expect(countChanging("etcd-3.3")).toBe(0);
  expect(countChanging("etcd-3.4")).toBeGreaterThanOrEqual(10);
});

test.for<[string, ModelOptions, RegExp]>([
  ["etcd-3.4", { set: ["jointChanges=appendsLeave"] }, /expected etcd 3\.5/],
  ["etcd-3.4", { set: ["wording=3.5", "jointChanges=appendsLeave"] }, /expected etcd 3\.5/],
  ["etcd-3.6+lease-reads", { set: ["mn-1.checkQuorum=false"] }, /library refuses/],
  ["etcd-3.3", { set: ["wording=3.4"], scenario: "replace-member" }, /expected etcd 3\.4/],
])("--set does not get around a refusal: %s %j", ([variant, options, error]) => {
  expect(() => resolveModelOptions(variant, { scenario: "rejoin", ...options })).toThrow(error);
});

test("a JSON variant does not get around a refusal", () => {
  const extend = (base: string, rules: Partial<VersionRules>) =>
    parseVariantDocument({ format: "quorate-variant", version: 2, extends: base, rules });
  const { scenario } = resolveModelOptions("etcd-3.4", {});
  const variant = extend("etcd-3.4", { jointChanges: "appendsLeave" });
  expect(findBorrowedRules({ variant, scenario })?.expected).toBe("etcd 3.5 or later");
  expect(modelsMembership(extend("etcd-3.3", { wording: "3.4" }))).toBe(false);
});

test("an older trace with borrowed rules replays, and says what it borrows", () => {
  const lines: string[] = [];
  const path = join(import.meta.dirname, "borrowed-membership.trace.json");
  expect(runReplayCommand(path, (line) => lines.push(line))).toBe("pass");
  expect(lines.join("\n")).toMatch(/real release may act otherwise: .* membership changes/);
});
