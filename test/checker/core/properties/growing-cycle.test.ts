/** Specifies when a user's condition stays false on a cycle whose terms are 5, 7, 9 and so on. */

import { repeatCycle } from "#checker/core/properties/growing-cycle.ts";
import type { UserLivenessProperty } from "#checker/core/properties/user-code/user-property.ts";
import type { MemberView } from "#checker/core/properties/user-code/views.ts";
import { buildPath, buildToyModel } from "#test/support/executions.ts";
import { specify } from "#test/support/specify.ts";

const { states } = buildPath(
  [{ own: { mode: "a", mixed: 0, late: false, emptied: [], filled: false, list: [1] } }],
  [
    {
      term: 7,
      log: "4445557",
      own: { mode: "b", mixed: "none", late: 1, emptied: false, filled: [], list: [2] },
    },
    { term: 9, log: "44455579" },
  ],
);

function repeat(isTrue: (member: MemberView) => boolean): string {
  const property = { isTrueOf: ({ members }) => isTrue(members[0]!) } as UserLivenessProperty;
  return repeatCycle(property, states, buildToyModel());
}

specify("a condition that should stay false", repeat, {
  exact: {
    "it reads a constant": ({ role }) => role === "leader",
    "it counts a list of growing numbers": ({ own }) => (own!["list"] as number[]).length !== 1,
    "it lists the fields": (member) => !Object.keys(member).includes("term"),
    "it compares an object with itself": (member) => new Set([member.log, member.log]).size > 1,
  },
  sampled: {
    "it asks for an even term": ({ term }) => term % 2 === 0,
    "it asks for another ratio of terms to entries": ({ term, index }) =>
      term - 5 !== 2 * (index - 6),
  },
  unconfirmed: {
    "it is true in one early state": ({ term }) => term === 7,
    "it is true from some term on": ({ term }) => term > 1e9,
    "it is true once a term needs more than 24 bits": ({ term }) => term >> 24 !== 0,
    "it is true periodically": ({ term }) => term % 1000 === 3,
    "it reads a list that grows": ({ log }) => log.runs.length > 9,
    "it reads a flag that becomes a number": ({ own }) => own!["late"] === -1,
    "it reads a flag that becomes a list": ({ own }) => own!["filled"] === 1,
    "it reads a list that becomes a flag": ({ own }) => own!["emptied"] === 1,
    "it reads a text that changes": ({ own }) => own!["mode"] === "z",
    "it reads a number that becomes a text": ({ own }) => own!["mixed"] === 1,
  },
});
