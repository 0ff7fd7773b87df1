/**
 * Defines the suite's small scenarios in which the leadership is transferred while a write is in
 * progress. They find a leader that tells the target to take over before the target has all of its
 * entries, or whose transfer then times out.
 */

import { without } from "es-toolkit";

import { usualSize } from "#checker/model-check/check/suite/allowed-clusters.ts";
import type { SearchLister } from "#checker/model-check/check/suite/searches.ts";
import { createScenario, logWithWrite, searchFirstAllowed, underLeader } from "./fault.ts";

/** A client writes at any time before or during the transfer. Two members keep that cheap. */
export const transferAroundWrite: SearchLister = (request) => {
  const fields = {
    name: "transfer-around-write",
    description: "A healthy cluster gets a write, and a request to transfer the leadership.",
    budgets: { proposals: 1, transfers: 1 },
  };
  return searchFirstAllowed(request, [2], (members) => ({
    ...anyTransfer,
    id: "transfer/around-write",
    // The write may come later than the violation, so a counterexample need not have one.
    where: "during a transfer of the leadership",
    starts: members.map((leader) =>
      createScenario(fields, members, (name) => underLeader(leader, name)),
    ),
  }));
};

export const transferAfterWrite: SearchLister = (request) => {
  const description =
    "A leader that has just appended a write is asked to transfer the leadership.";
  const fields = { name: "transfer-after-write", description, budgets: { transfers: 1 } };
  return searchFirstAllowed(request, [usualSize], (members) => ({
    ...anyTransfer,
    id: "transfer/after-write",
    where: "if a transfer follows a write",
    starts: members.map((leader) =>
      createScenario(fields, members, (name) =>
        name === leader
          ? { ...underLeader(leader, name), log: logWithWrite }
          : underLeader(leader, name),
      ),
    ),
  }));
};

/** The leader has sent its last entry, and must not take that to mean that the target has it. */
export const transferAfterLostAppend: SearchLister = (request) => {
  const description = "A leader whose last appends were lost is asked to transfer the leadership.";
  const fields = { name: "transfer-after-loss", description, budgets: { transfers: 1 } };
  const inFlight = { match: 1, next: 3, state: "replicate", recentActive: true } as const;
  return searchFirstAllowed(request, [2], (members) => ({
    ...anyTransfer,
    id: "transfer/after-loss",
    where: "if a transfer follows a lost append",
    starts: members.map((leader) => {
      const progress = Object.fromEntries(without(members, leader).map((name) => [name, inFlight]));
      return createScenario(fields, members, (name) =>
        name === leader
          ? { ...underLeader(leader, name), log: logWithWrite, progress }
          : underLeader(leader, name),
      );
    }),
  }));
};

/**
 * Any member may be the target of the transfer, so the module must allow all initial states, of
 * which there is one per leader.
 */
const anyTransfer = { needsAllStarts: true, isLarge: true } as const;
