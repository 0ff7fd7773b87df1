/** A valid file of each kind that a user writes. It is printed after an error in such a file. */

import type { UserFileKind } from "#traces/util/usage-error.ts";

export const minimalFiles: Readonly<Record<UserFileKind, string>> = {
  "JSON variant": `
  { "extends": "etcd-3.4", "rules": { "preVote": true } }`,
  "variant module": `
  export const variant = {
    extends: "etcd-3.6",
    step: (node, input, rules, base) => base(node, input, rules),
  };`,
  "property file": `
  export const property = {
    name: "LeaderHasTerm",
    description: "Nobody leads in term 0.",
    checkState: ({ members }) =>
      members.some(({ role, term }) => role === "leader" && term === 0)
        ? "a member leads in term 0"
        : null,
  };`,
  scenario: `
  { "cluster": [
    { "name": "a", "term": 1, "log": [{ "term": 1, "last": 2 }] },
    { "name": "b", "term": 1, "log": [{ "term": 1, "last": 2 }] },
    { "name": "c", "term": 2, "log": [], "condition": "down" }
  ] }`,
  history: `
  {:process 0, :type :invoke, :f :write, :value 1}
  {:process 0, :type :ok, :f :write, :value 1}
  {:process 1, :type :invoke, :f :read, :value nil}
  {:process 1, :type :ok, :f :read, :value 1}`,
};

/**
 * A hint for each kind of file, about settings that users expect to find in it but that belong
 * elsewhere.
 */
export const fileNotes: Readonly<Partial<Record<UserFileKind, string>>> = {
  "JSON variant": "Timers and sizes are options, such as --election-timeout 3s and --members 5.",
  "variant module":
    "A suffix switches a setting, as in etcd-3.6+no-check-quorum. For other changes, see checker/docs/variants.md.",
  scenario:
    'Faults are counted, as in "budgets": { "crashes": 1 }, or scheduled, as in "timeline": [{ "crash": "leader" }].',
};
