/** Specifies the verdict of a check in which the proof on any network finds a violation. */

import { expect } from "vitest";

import { replay } from "#checker/api.ts";
import { writeModule } from "#test/checker/model-check/modules/modules.support.ts";
import { findCase } from "#test/support/corpus.ts";
import { planFor, runPlan, scaleSamples, selectTasks } from "#test/support/plan.ts";
import { testSeed } from "#test/support/seeded.ts";
import { slowTest } from "#test/support/suite.ts";

/** Runs the proof as a plain check does, where it may give up without preventing a PASS. */
function checkOnAnyNetwork(body: string) {
  const plan = selectTasks(planFor(writeModule(body), { maxEntries: 1 }), "anyNetwork");
  return runPlan(scaleSamples(plan, 0.003));
}

slowTest("a suspicion that the random search cannot confirm makes the check unknown", async () => {
  // A real follower campaigns as soon as its timer expires. An abstract one always has an expired timer.
  const { verdict, results, traces } = await checkOnAnyNetwork(`
    const hasExpired = node.role === "follower" && node.electionElapsed >= node.timeout;
    if (hasExpired && input.kind === "propose") return { ...r, panic: "unreachable" }`);

  expect(verdict).toBe("unknown");
  expect(traces).toEqual({});
  expect(results.find(({ property }) => property === "NoPanic")?.reason).toMatch(/cannot rule out/);
});

slowTest("the proof declines an index in own, whatever the name of its field", async () => {
  const plan = selectTasks(planFor(findCase("openraft-748"), { seed: testSeed }), "anyNetwork");
  const { byProperty } = await runPlan(scaleSamples(plan, 0.1));

  expect(byProperty["LeaderCompleteness"], `seed ${testSeed}`).toMatchObject({
    verdict: "not checked",
    reason: expect.stringContaining("own.accepted") as string,
  });
});

slowTest("a suspicion that the random search confirms makes the check fail", async () => {
  const { verdict, traces } = await checkOnAnyNetwork(
    `if (r.node.role === "follower" && r.node.commit > 0) return { ...r, panic: "a bug" }`,
  );

  expect(verdict).toBe("fail");
  expect(replay(traces["NoPanic"]!).ok).toBe(true);
});

slowTest("the random search also confirms a bug that needs a restart", async () => {
  const panics = `if (input.kind === "restart" && node.vote > 0) return { ...r, panic: "a bug" }`;
  expect((await checkOnAnyNetwork(panics)).verdict).toBe("fail");
});
