/**
 * Converts a scenario to the JSON file that a user could have written for it. The user can then edit
 * that file, or pass it to `--scenario`, for example to check a fix from the state in which an outage
 * began.
 */

import { initialStatesByScenario } from "#model/cluster/scenarios/built-in-states.ts";
import {
  listScenarioConfChanges,
  listScenarioMembers,
  startsWithNewMember,
  type Scenario,
} from "#model/cluster/scenarios/scenarios.ts";
import { pickDefined } from "#traces/util/pick-defined.ts";
import type { ScenarioFile } from "./input-files.ts";
import { formatNetworkLink, nameMembers } from "./member-names.ts";

/** Lists a scenario's membership changes as a file states them: each with its kind, and its member's name. */
export function listNamedChanges(scenario: Scenario) {
  const identities = listScenarioMembers(scenario);
  const members = identities.map(({ node }) => node);
  return listScenarioConfChanges(scenario, { members }).map((each) =>
    nameMembers(each, identities),
  );
}

/** Returns a file that spells out a built-in scenario or a generated initial state. */
export function toScenarioFile(scenario: Scenario): ScenarioFile {
  const identities = listScenarioMembers(scenario);
  const names = identities.map(({ name }) => name);
  const members = identities.map(({ node }) => node);
  const cluster = identities.map(({ name, node }) => {
    const spec =
      scenario.cluster?.[node - 1] ??
      initialStatesByScenario[scenario.start].member(node, scenario.term, { members });
    const { progress, ...fields } = nameMembers(spec, identities);
    const peers = progress?.map(({ member, ...peer }) => [member, peer] as const);
    const lead = spec.condition === "up" ? fields.lead : null;
    return { name, ...fields, lead, ...(peers && { progress: Object.fromEntries(peers) }) };
  });
  // If a log may add a member, a file must say who was a voter before, even if all were.
  const needsVoters = cluster.some(({ log }) =>
    log.some(({ change }) => change !== undefined && change.kind !== "remove"),
  );
  const named = nameMembers(scenario, identities);
  return {
    format: "quorate-scenario",
    version: 2,
    ...(scenario.cluster && pickDefined(scenario, ["name", "description"])),
    extends: scenario.start,
    ...pickDefined(scenario, [
      "properties",
      "electionTick",
      "tickMs",
      "oneEntryPerAppend",
      "budgets",
      "pauseTicks",
    ]),
    targets: names.filter((_, i) => scenario.targets.includes(i + 1)),
    ...(named.broken && { broken: named.broken.map(formatNetworkLink) }),
    ...(needsVoters && { voters: names }),
    ...(startsWithNewMember(scenario) && { voters: names.slice(0, -1), learners: [] }),
    ...pickDefined(named, ["voters", "learners", "memberOverrides"]),
    ...(named.steps && { changes: listNamedChanges(scenario) }),
    cluster,
  };
}
