/** Specifies which failures of a random attempt to recover raise a suspicion. */

import { expect, test } from "vitest";

import { recoveryGoals, type RecoveryGoal } from "#checker/core/properties/recovery.ts";
import { Random } from "#checker/core/random.ts";
import { attemptRecovery } from "#checker/model-check/methods/recovery/attempt.ts";
import { RandomRun } from "#checker/model-check/methods/recovery/random-run.ts";
import { ScheduleRunner } from "#checker/model-check/methods/sampling/runner.ts";
import { resolveModelOptions } from "#checker/model-check/options/setup.ts";
import { loadVariantSteps } from "#checker/model-check/modules/loading/load.ts";
import { asNodeId } from "#model/raft/ids.ts";
import { writeModule } from "#test/checker/model-check/modules/modules.support.ts";

const selectGoals = (...names: RecoveryGoal["name"][]) =>
  recoveryGoals.filter(({ name }) => names.includes(name));

/** Returns a run of a new cluster of three, whose rules are changed by the body of a module. */
function startRun(body: string, down: number[] = []): RandomRun {
  const options = { scenario: "bootstrap", electionTick: 5, transfers: 1, proposals: 1 };
  const setup = resolveModelOptions(writeModule(body), options);
  const runner = new ScheduleRunner(
    { setup, draw: 7 },
    loadVariantSteps(setup.variant).checked,
    [],
  );
  return new RandomRun(runner, new Random(1), runner.initial, down.map(asNodeId));
}

const ignore = "return { ...r, node, sent: [] }";
const elect = selectGoals("elect");
const catchUp = selectGoals("elect", "catchUp");

test("an attempt returns the first goal that the cluster misses", () => {
  const ignoresAppends = `if (input.message?.type === "MsgApp") ${ignore}`;

  expect(attemptRecovery(startRun(""), catchUp)).toBeNull();
  expect(attemptRecovery(startRun(ignoresAppends), catchUp)?.name).toBe("catchUp");
});

test("a cluster without a running majority need not have a leader", () => {
  const neverVotes = `if (input.message?.type === "MsgVote") ${ignore}`;

  expect(attemptRecovery(startRun(neverVotes, [3]), elect)?.name).toBe("elect");
  expect(attemptRecovery(startRun(neverVotes, [2, 3]), elect)).toBeNull();
});

test("members catch up if they keep pace with a leader that appends entries of its own", () => {
  // The leader appends another entry as soon as it has committed its last one.
  const run = startRun(`
    if (r.node.role === "leader" && r.node.commit === r.node.log.runs.at(-1).last)
      return { ...r, node: { ...r.node, log: base(r.node, { kind: "propose", draws: input.draws }, rules).node.log } }`);

  expect(attemptRecovery(run, catchUp)).toBeNull();
  const leader = run.listRunning().find(({ role }) => role === "leader")!;
  expect(leader.commit).toBeLessThan(leader.log.runs.at(-1)!.last);
});

test.for([
  ["refuses every transfer", `if (input.kind === "transferLeader") ${ignore}`, undefined],
  ["never completes one", `if (input.message?.type === "MsgTimeoutNow") ${ignore}`, "transfer"],
] as const)("a leader that %s", ([, body, missed]) => {
  const run = startRun(body);
  attemptRecovery(run, catchUp);

  expect(attemptRecovery(run, selectGoals("transfer"))?.name).toBe(missed);
});
