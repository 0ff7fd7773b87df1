/** Tests that the searches honor a module's own invariants and starts. */

import { expect, test } from "vitest";

import { resolvePlan } from "../../../checker/plan/plan.ts";
import { verifyTrace } from "../../../checker/replay/verify.ts";
import { checkTasks, claim, neverLeads, writeDesign } from "./design.support.ts";

test.for([
  ["a role", neverLeads],
  ["a step", `checkTransition: (a, b) => b.name === "sn-2" && b.role === "leader" ? "wins" : null`],
  ["a vote", `checkState: (s) => s.members.some((m) => m.vote === "sn-2") ? "votes" : null`],
  [
    "a message",
    `checkState: (s) => s.members[0].inbox.some((m) => m.from === "sn-2" && m.type === "MsgVote") ? "asks" : null`,
  ],
] as const)("the sample finds the transfer to a witness, by a claim on %s", async ([, check]) => {
  const plan = resolvePlan(writeDesign(claim(check)), { members: 3 });
  const { results, traces } = await checkTasks(plan, ["random-search"]);
  const result = results.find(({ property }) => property === "Claim")!;
  expect([result.verdict, result.base]).toEqual(["violated", undefined]);
  expect(traces["Claim"]!.steps.map(({ action }) => action.kind)).toContain("transfer");
  const replayed = verifyTrace(traces["Claim"]!);
  expect(replayed).toMatchObject({ ok: true, isViolation: true });
  expect(replayed).not.toHaveProperty("unverified");
});

test("a violation that the model does not repeat is only suspected", async () => {
  // A sample allows reads, and its trace only those that it has.
  const check = `checkState: (s) => s.environment.remainingBudget.reads > 0 ? "may read" : null`;
  const plan = resolvePlan(writeDesign(claim(check)), {});
  const { verdict, results } = await checkTasks(plan, ["random-search"]);
  expect(verdict).toBe("unknown");
  expect(results.at(-1)).toMatchObject({ property: "Claim", suspected: true });
});

test("some exhaustive search must exercise an invariant", async () => {
  const check = (relevant: string) => {
    const file = writeDesign(claim(`${neverLeads}, relevant: ({ members }) => ${relevant}`));
    return checkTasks(resolvePlan(file, { electionTick: 3 }), ["mn-0-down", "mn-1-down"]);
  };
  expect((await check("members[0].up")).verdict).toBe("pass");
  expect((await check("false")).verdict).toBe("unknown");
});
