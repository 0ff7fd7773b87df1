/** Tests the states that the page of the incident's log shows. */

import { expect, test } from "vitest";

import { buildIncidentPageData, loadIncidentHistory } from "../../../../traces/render/incident.ts";
import { compareStatesWithLines } from "./state-oracle.ts";

test("a vote ends with its term, and a candidate votes for itself", async () => {
  const { steps } = (await buildIncidentPageData()).timeline;
  const { after } = steps.find(({ description }) => /^mn-0 .*elected.*159/.test(description))!;
  expect(Object.fromEntries(after)).toMatchObject({
    "mn-0": { role: "leader", term: 159, vote: "mn-0" },
    "mn-1": { term: 158, vote: "mn-1" },
    "sn-2": { term: 159, vote: "mn-0" },
  });
  const votes = steps.flatMap(({ after }) => {
    const { term, vote } = after.get("sn-2")!;
    return term === 156 ? [vote] : [];
  });
  expect(new Set(votes)).toEqual(new Set([null]));
});

test("the oracle notices a vote that has outlived its term", async () => {
  const [{ timeline }, history] = [await buildIncidentPageData(), await loadIncidentHistory()];
  expect(compareStatesWithLines(timeline, history).errors).toEqual([]);
  const steps = timeline.steps.map((step) => {
    const state = step.after.get("mn-0")!;
    const stale = state.term === 154 || state.term === 156 ? { ...state, vote: "sn-2" } : state;
    return { ...step, after: new Map(step.after).set("mn-0", stale) };
  });
  const { errors } = compareStatesWithLines({ ...timeline, steps }, history);
  expect(errors[0]).toMatch("vote of mn-0: sn-2, not null");
});
