/**
 * Describes the assumptions and bounds of a check, which every report prints next to its verdicts.
 */

import { groupBy, uniq } from "es-toolkit";

import type { FaultBudgets } from "../../model/cluster/config.ts";
import type { FaultyLinkWithBothEnds } from "../../model/cluster/scenarios.ts";
import { wrapText, formatDuration, formatCountWithNoun } from "../../traces/util/format.ts";
import type {
  CheckAssumptions,
  CheckConfigurationSummary,
  SearchStatistics,
} from "../../traces/format/documents.ts";
import { searchTruncatingBoundNames } from "../analysis/progress.ts";
import { findUnusableBudgets } from "../check/ineffective-options.ts";
import type { RequestedProperties } from "../properties/properties.ts";
import { createUnreducedStateMachine } from "../analysis/concretize.ts";
import { createTransitionSystemForSetup } from "../variants/transition-system.ts";
import type { ModelSetup } from "../../model/cluster/setup.ts";

/** A fault budget so large that no simulation exhausts it. Reports print it as unlimited. */
export const unlimitedFaultBudget = 1_000_000;

const budgetNouns: Readonly<
  Record<keyof FaultBudgets, readonly [singular: string, plural: string]>
> = {
  crashes: ["crash", "crashes"],
  restarts: ["restart", "restarts"],
  partitions: ["partition", "partitions"],
  heals: ["heal", "heals"],
  soloCampaigns: ["campaign while partitioned", "campaigns while partitioned"],
  proposals: ["client write", "client writes"],
  transfers: ["leader transfer", "leader transfers"],
  reads: ["read", "reads"],
  readRetries: ["read retry", "read retries"],
  expiries: ["election timeout", "election timeouts"],
  heartbeats: ["periodic heartbeat", "periodic heartbeats"],
};

const fairness =
  "the clock of every running member keeps ticking, and every message that is not lost is eventually delivered";

/**
 * Summarizes the model that was checked, and whether its searches visited every state within the
 * bounds.
 */
export function buildCheckConfigurationSummary(
  setup: ModelSetup,
  requested: RequestedProperties,
  explorations: readonly SearchStatistics[],
): CheckConfigurationSummary {
  const isComplete = ({ stopReason, endedEarly, boundHits }: SearchStatistics): boolean =>
    stopReason === null &&
    endedEarly !== true &&
    searchTruncatingBoundNames.every((bound) => !boundHits[bound]);
  const complete = explorations.every(isComplete);
  const unspent = complete ? listUnspentBudgets(setup, explorations) : [];
  return {
    variant: setup.variant.name,
    scenario: setup.scenario.name,
    scenarioSettings: setup.scenario,
    network: setup.searchConfig.network,
    bounds: setup.searchConfig.bounds,
    assumptions: describeAssumptions(setup, requested.progress.length > 0),
    complete,
    ...(unspent.length > 0 && {
      notes: [
        `The bounds allow the following events, but they do not occur in any execution: ${unspent.join(", ")}.`,
      ],
    }),
  };
}

/** Lists the faults and client requests that the budgets allow but that no execution contains. */
function listUnspentBudgets(
  setup: ModelSetup,
  explorations: readonly SearchStatistics[],
): string[] {
  const { budgets } = setup.scenario;
  const { loss, dup } = setup.searchConfig.network;
  const unusable = findUnusableBudgets(setup);
  const usable = (name: keyof FaultBudgets): number =>
    unusable.has(name) ? 0 : (budgets[name] ?? 0);
  const budgeted = [
    { count: usable("proposals"), action: "propose", noun: budgetNouns.proposals[1] },
    { count: usable("transfers"), action: "transfer", noun: budgetNouns.transfers[1] },
    { count: usable("reads"), action: "read", noun: budgetNouns.reads[1] },
    { count: loss, action: "lose", noun: "lost messages" },
    { count: dup, action: "duplicate", noun: "duplicated messages" },
  ];
  return budgeted
    .filter(
      ({ count, action }) =>
        count > 0 && explorations.every(({ actions }) => actions[action] === 0),
    )
    .map(({ noun }) => noun);
}

/**
 * Describes the model, network, bounds and faults of a setup.
 *
 * @param checksProgress - Whether a liveness property or a worst case is checked. Both assume
 *   fairness.
 */
export function describeAssumptions(setup: ModelSetup, checksProgress: boolean): CheckAssumptions {
  const { scenario } = setup;
  const names = createUnreducedStateMachine(createTransitionSystemForSetup(setup)).members.map(
    ({ name }) => name,
  );
  return {
    model: describeModel(setup, names),
    scenario: `${scenario.name}: ${scenario.description}`,
    network: describeNetwork(setup),
    clocks: describeClocks(setup),
    bounds: listBounds(setup),
    faults: listFaults(setup, names),
    excludedFaults: listExcludedFaults(setup),
    fairness: checksProgress ? fairness : null,
  };
}

const retryDescriptions = {
  newId: "a retried read gets a new ID, as in etcd 3.4.42, 3.5.28, 3.6.9 and later",
  sameId: "a retried read keeps its ID",
  none: "reads are not retried",
};

function describeModel({ variant, scenario }: ModelSetup, names: readonly string[]): string {
  const { checkQuorum, preVote } = variant.rules;
  const options = `CheckQuorum ${checkQuorum ? "on" : "off"}, PreVote ${preVote ? "on" : "off"}`;
  const parts = [`${variant.name} (${options}), ${scenario.members} members`];
  if ((scenario.budgets.reads ?? 0) > 0)
    parts.push(retryDescriptions[variant.rules.repeatedRead ?? "newId"]);
  for (const [id, rules] of Object.entries(scenario.memberOverrides ?? {})) {
    const settings = Object.entries(rules).map(([name, value]) => `${name}=${value}`);
    parts.push(`${names[Number(id) - 1]} has ${settings.join(", ")}`);
  }
  return parts.join("; ");
}

function describeNetwork({ searchConfig: { network } }: ModelSetup): string {
  const order = network.order === "fifo" ? "FIFO" : "any order";
  switch (network.delay) {
    case "sync":
      return `synchronous (messages arrive before any member's next tick), ${order}`;
    case "async":
      return `asynchronous (message delay is unbounded), ${order}`;
    case "lockstep":
      return `lockstep (members tick in turn; messages take one tick), ${order}`;
    case 0:
      return `bounded delay 0 (messages arrive before the receiver's next tick), ${order}`;
    default:
      return `bounded delay (the receiver ticks at most ${formatCountWithNoun(network.delay, "time")} before a message arrives), ${order}`;
  }
}

function describeClocks({
  scenario: { tickMs, electionTick },
  searchConfig: { network },
}: ModelSetup): string {
  if (network.timers === "free") return "not modeled; a timer may expire at any time";
  const skew =
    network.skew === "async"
      ? "unbounded skew"
      : `skew up to ${formatCountWithNoun(network.skew, "tick")}`;
  const timeout = `${formatDuration(tickMs * electionTick)} (${electionTick} ticks)`;
  return `tick ${tickMs} ms, base election timeout ${timeout}, ${skew}`;
}

function listBounds({ scenario, searchConfig: { bounds, network } }: ModelSetup): string[] {
  const list = [`${formatCountWithNoun(bounds.capacity, "message")} per channel`];
  const { expiries = 0, heartbeats = 0, soloCampaigns } = scenario.budgets;
  if (bounds.maxCampaigns !== null)
    list.push(formatCountWithNoun(bounds.maxCampaigns, "election round"));
  if (network.timers === "free")
    list.push(
      formatCountWithNoun(expiries, "election timeout"),
      formatCountWithNoun(heartbeats, "periodic heartbeat"),
    );
  else if (bounds.maxCampaigns === null) list.push("any number of election rounds");
  if (soloCampaigns === 0) list.push("no campaigns by partitioned members");
  if (scenario.oneEntryPerAppend) list.push("one entry per append");
  return list;
}

/** Lists the faults and client requests that may occur. */
function listFaults(setup: ModelSetup, names: readonly string[]): string[] {
  const {
    scenario,
    searchConfig: { network },
  } = setup;
  const unusable = findUnusableBudgets(setup);
  const {
    budgets,
    targets,
    broken = [],
    flappingLinks = [],
    pauseTicks,
    unlimitedFaults,
    steps,
  } = scenario;
  const counts: string[] = [];
  const unlimited: string[] = [];
  const add = (count: number, [singular, plural]: readonly [string, string]): void => {
    if (count >= unlimitedFaultBudget) unlimited.push(plural);
    else if (count > 0) counts.push(`${count} ${count === 1 ? singular : plural}`);
  };
  for (const [name, nouns] of Object.entries(budgetNouns)) {
    const isUnlimited = unlimitedFaults === true && (name === "partitions" || name === "heals");
    if (
      !isUnlimited &&
      (name === "expiries" || name === "heartbeats" || unusable.has(name as keyof FaultBudgets))
    )
      continue;
    add(isUnlimited ? unlimitedFaultBudget : (budgets[name as keyof FaultBudgets] ?? 0), nouns);
  }
  add(network.loss, ["lost message", "lost messages"]);
  add(network.dup, ["duplicated message", "duplicated messages"]);

  const formatLink = ({ from, to, oneWay }: FaultyLinkWithBothEnds): string =>
    `${names[from - 1]}${oneWay ? "->" : "--"}${names[to - 1]}`;
  const faults: string[] = [];
  if (counts.length > 0) faults.push(`up to ${counts.join(", ")}`);
  if (unlimited.length > 0) faults.push(`any number of ${unlimited.join(", ")}`);
  if (
    budgets.crashes + budgets.restarts + budgets.partitions + budgets.heals > 0 ||
    (unlimitedFaults === true && flappingLinks.length === 0)
  ) {
    faults.push(
      `members that may fail: ${targets.flatMap((id) => names[id - 1] ?? []).join(", ") || "none"}`,
    );
  }
  if (pauseTicks !== undefined)
    faults.push(
      `members are paused for ${formatCountWithNoun(pauseTicks, "tick")} instead of partitioned`,
    );
  if (broken.length > 0) faults.push(`broken links: ${broken.map(formatLink).join(", ")}`);
  if (flappingLinks.length > 0)
    faults.push(`flapping links: ${flappingLinks.map(formatLink).join(", ")}`);
  if (steps !== undefined) faults.push(`membership changes: ${steps.join(", ")}`);
  return faults;
}

function listExcludedFaults({ scenario, searchConfig: { network } }: ModelSetup): string[] {
  const {
    budgets,
    targets,
    broken = [],
    flappingLinks = [],
    pauseTicks,
    unlimitedFaults,
    steps,
  } = scenario;
  const mayIsolate = targets.length > 0 && (budgets.partitions > 0 || unlimitedFaults === true);
  const isIncluded = {
    crashes: targets.length > 0 && budgets.crashes > 0,
    partitions:
      (mayIsolate && pauseTicks === undefined) || broken.length + flappingLinks.length > 0,
    // With unbounded skew and delay, any member may be paused for any length of time.
    pauses: (mayIsolate && pauseTicks !== undefined) || network.skew === "async",
    "message loss": network.loss > 0,
    duplication: network.dup > 0,
    reordering: network.order === "any",
    "client writes": budgets.proposals > 0,
    reads: (budgets.reads ?? 0) > 0,
    "leader transfers": budgets.transfers > 0,
    "membership changes": steps !== undefined,
  };
  return Object.entries(isIncluded).flatMap(([name, included]) => (included ? [] : [name]));
}

/** Formats a labeled paragraph of a report, wrapped to 80 columns. */
function formatField(label: string, text: string): readonly string[] {
  return wrapText(text, `${label} `.padEnd(10), " ".repeat(10), 80);
}

/** Formats the header of a report. Empty fields are omitted. */
export function formatAssumptions(assumptions: CheckAssumptions): string[] {
  const fields = {
    Model: assumptions.model,
    Scenario: assumptions.scenario,
    Network: assumptions.network,
    Clocks: assumptions.clocks,
    Bounds: assumptions.bounds.join(", "),
    Faults: assumptions.faults.join("; "),
    Excluded: assumptions.excludedFaults.join(", "),
    Fairness: assumptions.fairness,
  };
  return Object.entries(fields).flatMap(([label, text]) => (text ? formatField(label, text) : []));
}

/** The assumptions and reductions that apply to one row or column of a table. */
export interface LabeledAssumptions {
  readonly label: string;
  readonly fields: Readonly<Record<string, string>>;
}

/**
 * Returns the bounds and faults of a table's row or column, keyed by their labels in the report.
 */
export const describeBoundsAndFaults = ({
  bounds,
  faults,
  excludedFaults,
}: CheckAssumptions): Record<string, string> => ({
  Bounds: bounds.join(", "),
  Faults: faults.join("; "),
  Excluded: excludedFaults.join(", "),
});

/**
 * Formats the assumptions that are printed below a table. If a field differs between rows or
 * columns, each distinct value is printed with the labels of the rows or columns that have that
 * value.
 */
export function formatTableAssumptions(entries: readonly LabeledAssumptions[]): string[] {
  const names = uniq(entries.flatMap(({ fields }) => Object.keys(fields)));
  return names.flatMap((name) => {
    const entriesWithField = entries.filter(({ fields }) => name in fields);
    const groups = Object.entries(groupBy(entriesWithField, ({ fields }) => fields[name]!));
    return groups.flatMap(([text, group], i) => {
      const title = i === 0 ? name : "";
      if (groups.length === 1) return text === "" ? [] : formatField(title, text);
      return formatField(
        title,
        `${uniq(group.map(({ label }) => label)).join(", ")}: ${text || "none"}`,
      );
    });
  });
}

/** Formats a check's assumptions, search status and notes for JUnit and GitHub Actions output. */
export const formatCheckConfigurationSummary = ({
  assumptions,
  complete,
  notes = [],
}: CheckConfigurationSummary): string =>
  [
    ...formatAssumptions(assumptions),
    ...formatField("Search", complete ? "complete" : "incomplete"),
    ...notes.flatMap((note) => formatField("Note", note)),
  ].join("\n");
