/**
 * Derives the bounds of a scenario from the settings of its model. For example:
 *
 *     network.skew = 1     { skew: 1 }     clocks within 1 tick of each other
 *
 * Every setting has a row here, so a new one does not compile until it says how it limits the executions. A
 * default is a limit like any other value: a verdict can turn on it although the user never chose it.
 */

import { compact, pick } from "es-toolkit";

import { dependsOnTimeout } from "#checker/model-check/options/timers.ts";
import { listInitialMembers } from "#checker/model-check/options/unusable-budgets.ts";
import type { NetworkModel, SearchBounds } from "#model/cluster/config.ts";
import { declaresNotices } from "#model/cluster/requests/own-inputs.ts";
import { listTargetedBudgets, nameBudgets } from "#model/cluster/scenarios/budgets.ts";
import {
  hasPowerLosses,
  listScenarioMembers,
  scenarioHasLateApplication,
  scenarioHasMembershipChanges,
  type Scenario,
} from "#model/cluster/scenarios/scenarios.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { assumesFairTimeouts } from "#model/cluster/timers/collisions.ts";
import { mayLoseWrites } from "#model/raft/disk.ts";
import { formatNetworkLink, nameMembers } from "#traces/format/member-names.ts";
import { listNamedChanges } from "#traces/format/scenario-file.ts";
import { listOverrides } from "#traces/render/configuration.ts";
import { formatChange } from "#traces/render/values.ts";
import type { Bounds } from "./bounds.ts";

/** For each setting, either its bounds, or the reason why it has none of its own. */
type BoundsBySetting<Settings> = Readonly<
  Record<keyof Settings, ((settings: Settings, setup: ModelSetup) => Bounds) | Exemption>
>;

type Exemption =
  | "is part of the initial state, which the description names"
  | "is only a label or a default"
  | "is printed with the setting above"
  | "blocks no step of a search that says holds"
  | "is set only in traces of logs and in random searches";

export const fairTimeouts = "split votes end if random timeouts can end them";

const networkBounds: BoundsBySetting<NetworkModel> = {
  delay: ({ delay }) => ({ delay }),
  order: ({ order }) => ({ order }),
  skew: ({ skew }) => ({ skew }),
  loss: ({ loss }) => countMessages("loss", loss, "lost"),
  dup: ({ dup }) => countMessages("dup", dup, "duplicated"),
  timers: ({ timers }) => assume(timers === "free" && "a timer may expire at any time"),
  fairTimeouts: (network) =>
    assume(
      assumesFairTimeouts(network) && `for liveness, ${fairTimeouts}`,
      network.fairTimeouts === false && "elections may overlap forever",
    ),
};

const searchBounds: BoundsBySetting<SearchBounds> = {
  maxCampaigns: ({ maxCampaigns }) => ({ maxCampaigns: maxCampaigns ?? undefined }),
  capacity: "blocks no step of a search that says holds",
  countedStepDowns: "blocks no step of a search that says holds",
};

const scenarioBounds: BoundsBySetting<Scenario> = {
  name: "is only a label or a default",
  defaultNetwork: "is only a label or a default",
  properties: "is only a label or a default",
  description: ({ description }) => ({ scenario: description }),
  start: "is part of the initial state, which the description names",
  term: "is part of the initial state, which the description names",
  cluster: "is part of the initial state, which the description names",
  voters: "is part of the initial state, which the description names",
  learners: "is part of the initial state, which the description names",
  members: ({ members }) => ({ members: [members] }),
  memberOverrides: (scenario) => ({ overrides: listOverrides(withNames(scenario)) }),
  electionTick: (scenario, setup) =>
    dependsOnTimeout(setup) ? { timeout: pick(scenario, ["electionTick", "tickMs"]) } : {},
  tickMs: "is printed with the setting above",
  maxInflight: ({ maxInflight }) => ({ maxInflight }),
  oneEntryPerAppend: ({ oneEntryPerAppend }) => assume(oneEntryPerAppend && "one entry per append"),

  budgets: describeBudgets,
  targets: describeTargets,
  sparesLeaders: ({ sparesLeaders }) =>
    assume(sparesLeaders && "no fault affects a connected leader or candidate"),
  unlimitedFaults({ unlimitedFaults, flappingLinks, pauseTicks }) {
    const memberFaults = pauseTicks === undefined ? "partitions" : "stalls";
    return { recurring: unlimitedFaults && (flappingLinks ? "link failures" : memberFaults) };
  },
  pauseTicks: ({ pauseTicks }) => ({ pauseTicks }),
  broken: (scenario) => ({ broken: withNames(scenario).broken?.map(formatNetworkLink) }),
  flappingLinks: (scenario) => ({
    flapping: withNames(scenario).flappingLinks?.map(formatNetworkLink),
  }),
  upgrades: ({ upgrades }) =>
    assume(upgrades === "atAnyTime" && "each member may be upgraded once, at any time"),

  steps: (scenario) => ({
    changes: scenario.steps && listNamedChanges(scenario).map(formatChange),
  }),
  removedMembers: (_, setup) => assume(...listMembershipConditions(setup)),
  appliesLate: "is printed with the setting above",

  openEndedPauses: "is set only in traces of logs and in random searches",
  queuesWhileDown: "is set only in traces of logs and in random searches",
  messagesOutliveCrashes: "is set only in traces of logs and in random searches",
  snapshotIndexes: "is set only in traces of logs and in random searches",
};

export function listScenarioBounds(setup: ModelSetup): Bounds {
  const { scenario, searchConfig, variant } = setup;
  const { events, ...bounds } = combine([
    readSettings(scenarioBounds, scenario, setup),
    readSettings(searchBounds, searchConfig.bounds, setup),
    listNetworkBounds(setup),
    assume(declaresNotices(variant.rules) && "a true notice comes before every tick"),
  ]);
  // An empty list reads "no new faults or requests", which is false if some need no budget.
  const hasOnlyBudgetedEvents =
    !scenario.unlimitedFaults && !scenarioHasMembershipChanges(scenario);
  return events!.length > 0 || hasOnlyBudgetedEvents ? { ...bounds, events } : bounds;
}

export const listNetworkBounds = (setup: ModelSetup): Bounds =>
  readSettings(networkBounds, setup.searchConfig.network, setup);

function readSettings<Settings>(
  table: BoundsBySetting<Settings>,
  settings: Settings,
  setup: ModelSetup,
): Bounds {
  const rows = Object.values<BoundsBySetting<Settings>[keyof Settings]>(table);
  return combine(rows.map((row) => (typeof row === "string" ? {} : row(settings, setup))));
}

/** Several settings can add to the events and to the conditions. Any other bound has one source. */
const combine = (parts: readonly Bounds[]): Bounds =>
  parts.reduce((all, part) => ({
    ...all,
    ...part,
    events: [...(all.events ?? []), ...(part.events ?? [])],
    conditions: [...(all.conditions ?? []), ...(part.conditions ?? [])],
  }));

const assume = (...conditions: (string | false | undefined)[]): Bounds => ({
  conditions: compact(conditions),
});

const withNames = (scenario: Scenario) => nameMembers(scenario, listScenarioMembers(scenario));

const countMessages = (name: string, count: number, outcome: string): Bounds => ({
  events:
    count === 0 ? [] : [{ name, count, nouns: [`${outcome} message`, `${outcome} messages`] }],
});

function describeBudgets(scenario: Scenario, { variant, searchConfig }: ModelSetup): Bounds {
  const { budgets } = scenario;
  const events = nameBudgets(scenario)
    // Unless timers are free, clocks drive them, and nothing counts how often they expire.
    // If they are free, the model ignores `soloCampaigns`, so that must not be printed as a bound.
    .filter(({ name, role }) =>
      searchConfig.network.timers === "free" ? name !== "soloCampaigns" : role !== "timer",
    )
    .map(({ name, nouns }) => ({ name, count: budgets[name] ?? 0, nouns }))
    .filter(({ count }) => count > 0);
  return {
    events,
    keepsPower: (mayLoseWrites(variant.rules) && !hasPowerLosses(scenario)) || undefined,
    ...assume(
      budgets.soloCampaigns === 0 && "no campaign while partitioned",
      budgets.proposals === 0 && "a client writes only for EventuallyCommitted",
    ),
  };
}

function describeTargets(scenario: Scenario): Bounds {
  const { budgets, unlimitedFaults, flappingLinks, targets, members } = scenario;
  const hasFaults = listTargetedBudgets(budgets).length > 0 || (unlimitedFaults && !flappingLinks);
  return hasFaults && targets.length < members
    ? { targets: compact(withNames(scenario).targets) }
    : {};
}

/** Says what else happens to the members that a change adds or removes. No budget counts that. */
function listMembershipConditions(setup: ModelSetup): string[] {
  const { scenario } = setup;
  if (!scenarioHasMembershipChanges(scenario)) return [];
  const members = listScenarioMembers(scenario);
  const starts = listInitialMembers(setup)
    .filter(({ isNew }) => isNew)
    .map(({ node }) => `${members[node.id - 1]!.name} may start once`);
  return [
    ...starts,
    `a removed member ${scenario.removedMembers === "keep-running" ? "keeps running" : "stops"}`,
    scenarioHasLateApplication(scenario) ? "late application" : "no late application",
  ];
}
