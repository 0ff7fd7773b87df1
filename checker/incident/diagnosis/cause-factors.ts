/**
 * A member may rejoin with both a higher term and a stale log. The logs cannot show which of the two
 * made the outage long, so the model runs again without each.
 */

import { isEqual } from "es-toolkit";

import type { CauseFactorId } from "#checker/reports/incident.ts";
import type { ScenarioFile, ScenarioFileMember } from "#traces/format/input-files.ts";
import type { Cause } from "./causes/cause.ts";

/** Returns a scenario without each factor of a cause, if the state at the start of the outage has that factor. */
export function removeCauseFactors(cause: Cause, scenario: ScenarioFile) {
  const scenarios = new Map<CauseFactorId, ScenarioFile>();
  const cluster = scenario.cluster!;
  const leader = cluster.find(({ role }) => role === "leader");
  if (cause.sign !== "higherTerm" || leader === undefined) return scenarios;
  const member = cluster.find(({ id }) => id === cause.members[0]);
  // With an entry from a later leader, neither change would give a possible state.
  if (member === undefined || cluster.some(({ log }) => log.some(({ term }) => term > leader.term)))
    return scenarios;
  const change = (changed: readonly ScenarioFileMember[], fields: Partial<ScenarioFileMember>) => ({
    ...scenario,
    cluster: cluster.map((each) => (changed.includes(each) ? { ...each, ...fields } : each)),
  });
  // Others may have been cut off with that member, or have adopted its term already.
  const ahead = cluster.filter(({ term }) => term > leader.term);
  if (ahead.includes(member))
    scenarios.set("term", change(ahead, { term: leader.term, vote: leader.name }));
  if (cause.hasStaleLog && !isEqual(member.log, leader.log))
    scenarios.set("log", change([member, ...ahead], { log: leader.log }));
  return scenarios;
}
