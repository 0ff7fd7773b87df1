/** Tests the moves of "What if" on the incident, without a browser. */

import { expect, test } from "vitest";

import { verifyTrace } from "#checker/library/replay/verify.ts";
import { getTip, openBranch } from "#checker/model-check/playground/branch.ts";
import { followLink, formatLink } from "#checker/model-check/playground/moves.ts";
import { presentBranch, saveBranch } from "#checker/model-check/playground/record.ts";
import { buildTraceTimeline } from "#traces/render/from-trace.ts";
import { incidentTrace } from "./traces.ts";

const start = { branch: openBranch(incidentTrace), moves: [] };
const play = (...moves: string[]) => followLink(start, [formatLink(start), ...moves].join("_"));

test("the chosen member times out next, or the move says why it does not", async () => {
  const { branch } = play("14.timeout.1");
  expect(getTip(branch).state.localStates[0]!.node.role).toBe("candidate");
  expect(verifyTrace(await saveBranch(branch), null).ok).toBe(true);
  const end = incidentTrace.steps.length;
  expect(() => play(`${end}.timeout.1`)).toThrow(/mn-0 does not time out: it is the leader/);
});

test("a switch is marked, leaves the earlier steps as they were, and cannot be saved", async () => {
  const { branch } = play("14.release.etcd-3.6", "14.run.1");
  const { steps, markers } = presentBranch(branch).timeline;
  expect(steps.slice(0, 14)).toStrictEqual(buildTraceTimeline(incidentTrace).steps.slice(0, 14));
  expect(steps.slice(1).every(({ timeMs }, i) => timeMs! >= steps[i]!.timeMs!)).toBe(true);
  expect(steps.some(({ events }) => events.some(({ kind }) => kind === "preCampaign"))).toBe(true);
  expect(markers!.at(-1)!.text).toBe("All members now run etcd-3.6");
  await expect(saveBranch(branch)).rejects.toThrow(/one variant/);
});

test("a bad link, and a trace without clocks, are refused with a reason", () => {
  for (const move of [
    "1.constructor.",
    "999.deliver.",
    "1.step.length",
    "1.timeout.9",
    "1.release.x",
    "",
  ])
    expect(() => play(move)).toThrow(expect.objectContaining({ name: "UsageError" }));
  expect(() => followLink(start, "0123_1.deliver.")).toThrow(/another trace/);
  expect(() => play("0.step")).toThrow(/malformed/);
  const network = { ...incidentTrace.network, timers: "free" } as const;
  expect(() => openBranch({ ...incidentTrace, network })).toThrow(/counted no ticks/);
});
