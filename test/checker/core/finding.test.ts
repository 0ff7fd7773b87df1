/** Specifies what remains of a finding once there is a reason to doubt it. */

import { expect, test } from "vitest";

import {
  addReasons,
  coversScope,
  hasReason,
  isSuspected,
  markVacuous,
  weaken,
  type Finding,
} from "#checker/core/findings/finding.ts";
import type { RecoveryTimeEstimate } from "#checker/core/findings/recovery-estimate.ts";
import {
  buildTrace,
  omission,
  holds,
  shortfall,
  suspicion,
  unknown,
  vacuous,
  violated,
} from "#test/support/findings.ts";
import { specify } from "#test/support/specify.ts";

const name = "ElectionRounds";
const three = <const Bound>(bound: Bound) => ({ worstCase: { bound, value: 3 } });
const estimate = {} as RecoveryTimeEstimate;
const common = {
  trace: buildTrace(name),
  alsoViolates: [buildTrace("NoPanic")],
  includesPremise: true,
  notes: ["a note"],
} as const;
const doubted = unknown(name, omission);

test.for<[string, Finding, object]>([
  ["what held is unknown", holds(name, common), { ...doubted, ...common }],
  ["what was vacuous is unknown", vacuous(name), doubted],
  ["a violation stands", violated(name), violated(name)],
  [
    "a worst case is a lower bound",
    holds(name, three("exact")),
    { ...doubted, ...three("atLeast") },
  ],
  ["so is that of a violation", violated(name, three("exact")), violated(name, three("atLeast"))],
  [
    "a lower bound stays one",
    { ...doubted, ...three("atLeast") } as Finding,
    { ...doubted, ...three("atLeast") },
  ],
  [
    "a count still leaves out collisions",
    holds(name, { worstCase: { bound: "exact", value: 3, withoutCollisions: true } }),
    { ...doubted, worstCase: { bound: "atLeast", value: 3, withoutCollisions: true } },
  ],
  ["an upper bound is lost", holds(name, three("atMost")), doubted],
  [
    "an estimate is kept, as unknown",
    { property: doubted.property, verdict: "estimated", estimate },
    { ...doubted, estimate },
  ],
  [
    "only suspicions and omissions outlast the new reason",
    unknown(name, shortfall, suspicion, { kind: "timelessCycle" }),
    unknown(name, omission, suspicion, { kind: "timelessCycle" }),
  ],
])("if executions were missed, %s", ([, finding, expected]) => {
  expect(weaken(finding, [omission])).toEqual(expected);
  expect(weaken(finding, [])).toBe(finding);
});

test("added reasons follow the earlier ones", () => {
  expect(addReasons(unknown(name, suspicion, shortfall), [omission])).toEqual(
    unknown(name, suspicion, shortfall, omission),
  );
  expect(addReasons(holds(name), [omission])).toEqual(doubted);
});

test("only what holds can become vacuous", () => {
  expect(markVacuous(holds(name, three("exact")), "noStep")).toEqual(vacuous(name));
  expect(markVacuous(holds(name, common), "noStep")).toMatchObject(common);
  expect(markVacuous(holds(), null)).toEqual(holds());
  for (const finding of [violated(), unknown()])
    expect(markVacuous(finding, "noStep")).toBe(finding);
});

specify("a finding covers its scope", coversScope, {
  yes: { holds: holds(), vacuous: vacuous() },
  no: { violated: violated(), unknown: unknown() },
});

const bySuspicion = {
  yes: { "that is its second reason": unknown(name, shortfall, suspicion) },
  no: { "it has other reasons": unknown(name, shortfall, omission), "it holds": holds() },
};

specify("a finding is suspected", isSuspected, bySuspicion);
specify(
  "a finding was rejected",
  (finding: Finding) => hasReason(finding, "rejected"),
  bySuspicion,
);
