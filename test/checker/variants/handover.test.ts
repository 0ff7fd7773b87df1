/** Tests that a leader which hands over by choice is not counted as deposed. */

import { expect } from "vitest";

import { resolvePlan } from "#checker/plan/plan.ts";
import { extendedTest } from "#test/support/suite.ts";
import { checkTasks } from "./design.support.ts";
import { writeFile } from "./modules.support.ts";

const handOverIf = (condition: string): string => `
  const result = base(node, input, rules);
  const { role, leadTransferee, id } = result.node;
  if (role !== "leader" || leadTransferee !== 0 || !isMessage(input, "MsgHeartbeatResp")) return result;
  const to = input.message.from;
  if (!(${condition})) return result;
  return andThen(result, (next) => base(next, { kind: "transferLeader", to, draws: input.draws }, rules));`;

const usurp = `
  const result = base(node, input, rules);
  if (node.role !== "preCandidate" || !isMessage(input, "MsgHeartbeat")) return result;
  const message = { ...input.message, type: "MsgTimeoutNow" };
  return andThen(result, (next) => base(next, { ...input, message }, rules));`;

extendedTest.for([
  ["a handover to a preferred member", { verdict: "holds" }, handOverIf("to === 1")],
  ["a handover to the member that may drop out", { verdict: "holds" }, handOverIf("to === 2")],
  ["handing over forever", { verdict: "violated", cause: "livelock" }, handOverIf("to + id === 4")],
  ["a returning follower that feigns a handover", { verdict: "violated" }, usurp],
] as const)("%s gives %o for StepDowns:0", async ([, expected, body]) => {
  const file = writeFile(`import { andThen, isMessage } from "quorate";
    export const variant = { extends: "etcd-3.6", step(node, input, rules, base) { ${body} } };`);
  const plan = resolvePlan(file, { electionTick: 4, crashes: 0 });
  const { results } = await checkTasks(plan, ["follower-returns"]);
  expect(results.find(({ property }) => property === "StepDowns:0")).toMatchObject(expected);
});
