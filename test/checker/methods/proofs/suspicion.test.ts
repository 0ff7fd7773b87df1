/** Specifies the verdict of a check in which the proof on any network finds a violation. */

import { expect, test } from "vitest";

import { replay } from "#checker/api.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { check } from "#checker/plan/run-check.ts";
import { resolvePlan } from "#checker/plan/plan.ts";
import { writeModule } from "#test/checker/variants/modules.support.ts";
import { scaleSamples } from "#test/support/api.ts";

/** Runs the proof as a plain check does, where it may give up without preventing a PASS. */
function checkOnAnyNetwork(body: string, options = {}) {
  const plan = resolvePlan(writeModule(body), { maxEntries: 1, ...options });
  const tasks = plan.filter(({ id }) => id === "any-network");
  return check(scaleSamples(tasks, 0.003), new Limits());
}

test("a suspicion that the random search cannot confirm makes the check unknown", async () => {
  // A real follower campaigns as soon as its timer expires. An abstract one always has an expired timer.
  const { verdict, results, traces } = await checkOnAnyNetwork(`
    const hasExpired = node.role === "follower" && node.electionElapsed >= node.timeout;
    if (hasExpired && input.kind === "propose") return { ...r, panic: "unreachable" }`);

  expect(verdict).toBe("unknown");
  expect(traces).toEqual({});
  expect(results.find(({ property }) => property === "NoPanic")?.reason).toMatch(/cannot rule out/);
});

test("a suspicion that the random search confirms makes the check fail", async () => {
  const { verdict, traces } = await checkOnAnyNetwork(
    `if (r.node.role === "follower" && r.node.commit > 0) return { ...r, panic: "a bug" }`,
  );

  expect(verdict).toBe("fail");
  expect(replay(traces["NoPanic"]!).ok).toBe(true);
});

test.for([
  [{}, "fail"],
  [{ crashes: 0 }, "unknown"],
  [{ restarts: 0 }, "unknown"],
] as const)(
  "with the budgets %o, a bug that needs a restart gives %s",
  async ([budgets, expected]) => {
    // The proof ignores a budget of 0, and the random search keeps it.
    const panics = `if (input.kind === "restart" && node.vote > 0) return { ...r, panic: "a bug" }`;
    const { verdict } = await checkOnAnyNetwork(panics, budgets);

    expect(verdict).toBe(expected);
  },
);
