/**
 * Implements `--set`, which changes a scenario without a scenario file. Each item is one of these:
 *
 *     mn-1.term=151              a field of a member's initial state (state-changes.ts)
 *     mn-1.preVote=true          a rule of one member
 *     checkQuorum=false          a rule of every member
 *     mn-1.election-timeout=5s   the election timeout of one member; `election-tick` gives it in ticks
 *
 * Rules and timeouts are *settings*. They become the scenario's `memberOverrides`, just as if a file had
 * listed them.
 */

import { camelCase, uniqBy } from "es-toolkit";

import { listScenarioMembers, type Scenario } from "#model/cluster/scenarios/scenarios.ts";
import type { MemberRuleOverrides } from "#model/raft/rules.ts";
import { memberOverridesSchema, raftRuleFieldSchemas } from "#traces/format/model-schema.ts";
import { toScenarioFile } from "#traces/format/scenario-file.ts";
import { findSchemaError } from "#traces/format/schema-errors.ts";
import { parseDurationMs } from "#traces/util/duration.ts";
import { formatUnknownNameError } from "#traces/util/suggest.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { parseMemberNameOrNumber } from "./member-references.ts";
import { maxScenarioNameLength } from "./scenario-files.ts";
import { formatOptionName, optionsWithoutFlags, settingNames, modelOptionNames } from "./schema.ts";
import {
  changeInitialState,
  listTermsAndIndexes,
  stateFields,
  type StateChange,
} from "./state-changes.ts";

interface Setting {
  readonly member: number;
  readonly field: keyof MemberRuleOverrides;
  readonly value: string | number | boolean;
}

type Change = ({ readonly kind: "state" } & StateChange) | ({ readonly kind: "setting" } & Setting);

/**
 * Returns the fields of a scenario that differ once the items of `--set` are applied.
 *
 * @param scenario - It must already have its final size and tick.
 * @throws UsageError if an item is malformed, or Raft cannot reach the resulting state.
 */
export function applySetOption(scenario: Scenario, items: readonly string[]): Partial<Scenario> {
  const where = `--set ${items.join()}`;
  const changes = items.flatMap((item) => parseItem(item, scenario));
  if (uniqBy(changes, ({ member, field }) => `${member} ${field}`).length < changes.length)
    throw new UsageError(`${where}: a field is set twice; expected one value for each.`);

  const stateChanges = changes.filter((change) => change.kind === "state");
  const settings = changes.filter((change) => change.kind === "setting");
  // A field that nothing changes must stay absent, since its mere presence turns reductions off.
  const state = stateChanges.length > 0 ? changeInitialState(scenario, stateChanges, where) : {};
  const overrides =
    settings.length > 0 ? { memberOverrides: addOverrides(scenario, settings) } : {};
  return {
    ...state,
    ...overrides,
    name: `${scenario.name} with ${items.join()}`.slice(0, maxScenarioNameLength),
    description: `${scenario.name} with ${items.join(", ")}.`,
  };
}

function addOverrides({ memberOverrides }: Scenario, settings: readonly Setting[]) {
  const overrides: Record<number, MemberRuleOverrides> = { ...memberOverrides };
  for (const { member, field, value } of settings)
    overrides[member] = { ...overrides[member], [field]: value };
  return overrides;
}

const ruleNames = Object.keys(raftRuleFieldSchemas);
const timeoutFields = ["electionTimeout", "electionTick"];

/** Returns the ID of the member to which an item of `--set` gives its own election timeout, if any. */
export const findMemberWithTimeout = (item: string, scenario: Scenario): number | undefined =>
  parseItem(item, scenario).find(({ field }) => field === "electionTick")?.member;

/** Returns the name of the field or rule that an item of `--set` changes. */
export const findFieldOfItem = (item: string, scenario: Scenario): string =>
  splitItem(item, scenario).field;

/** Returns one change for each member that an item concerns. */
function parseItem(item: string, scenario: Scenario): Change[] {
  const where = `--set ${item}`;
  const { memberName, field, value } = splitItem(item, scenario);
  const names = listScenarioMembers(scenario).map(({ name }) => name);

  if (memberName === undefined) {
    if (!ruleNames.includes(field)) rejectField(field, scenario, where);
    const setting = parseSetting(field, value, scenario, where);
    return names.map((_, i) => ({ kind: "setting", member: i + 1, ...setting }));
  }

  const member = parseMemberNameOrNumber(memberName, names, where);
  const stateField = stateFields.find((known) => known === field);
  if (stateField !== undefined) return [{ kind: "state", member, field: stateField, value }];
  if (!ruleNames.includes(field) && !timeoutFields.includes(field))
    rejectField(field, scenario, where);
  return [{ kind: "setting", member, ...parseSetting(field, value, scenario, where) }];
}

/** Splits "[MEMBER.]FIELD=VALUE". A field may be spelled as in a file or as in a flag: preVote or pre-vote. */
function splitItem(item: string, scenario: Scenario) {
  const [, memberName, field, value] = /^(?:(.+)\.)?([\w-]+)=(.+)$/.exec(item) ?? [];
  if (field !== undefined && value !== undefined)
    return { memberName, field: camelCase(field), value };
  throw new UsageError(
    `--set ${item}: expected MEMBER.FIELD=VALUE or RULE=VALUE.`,
    ...describeFields(scenario),
  );
}

function parseSetting(
  name: string,
  text: string,
  scenario: Scenario,
  where: string,
): Omit<Setting, "member"> {
  const isTime = name === "electionTimeout";
  const field = (isTime ? "electionTick" : name) as Setting["field"];
  const value = isTime ? parseTimeoutTicks(text, scenario, where) : parseSettingValue(text);
  const error = findSchemaError(memberOverridesSchema, { [field]: value });
  if (error !== null) throw new UsageError(`${where}: ${error}`);
  return { field, value };
}

/**
 * Parses a boolean or a whole number. Anything else stays text, including a release such as the 3.6
 * in `newLeader=3.6`.
 */
export function parseSettingValue(text: string): Setting["value"] {
  if (text === "true" || text === "false") return text === "true";
  return /^\d+$/.test(text) ? Number(text) : text;
}

/**
 * Parses a timeout and converts it to ticks. Like etcd, it rounds down, and reads a bare number as
 * milliseconds.
 */
function parseTimeoutTicks(text: string, { tickMs }: Scenario, where: string): number {
  const timeoutMs = parseDurationMs(text, "ms");
  if (timeoutMs !== null && timeoutMs >= 2 * tickMs) return Math.floor(timeoutMs / tickMs);
  throw new UsageError(
    `${where}: expected a duration of at least two heartbeat intervals (${2 * tickMs}ms).`,
  );
}

/** Explains why a field cannot be set: it is an option of its own, it lacks its member, or it is unknown. */
function rejectField(field: string, scenario: Scenario, where: string): never {
  if (field === "network") throw new UsageError(`${where}: use --delay sync or --delay async.`);
  if (field !== "noReduction" && optionsWithoutFlags.includes(field))
    throw new UsageError(
      `${where}: only a scenario file can set that. "quorate list scenarios rejoin" prints one to edit.`,
    );
  if (modelOptionNames.some((name) => name === field))
    throw new UsageError(
      `${where}: for the whole cluster, use the option ${formatOptionName(field)}.`,
    );

  const known = [...stateFields, ...timeoutFields, ...ruleNames];
  const problem = known.includes(field)
    ? `expected a member before ${field}.`
    : formatUnknownNameError("field", field, [...known, ...settingNames]);
  throw new UsageError(`${where}: ${problem}`, ...describeFields(scenario));
}

function describeFields(scenario: Scenario): string[] {
  const { cluster = [] } = toScenarioFile(scenario);
  return [
    `The fields are ${stateFields.join(", ")}, election-timeout, election-tick,`,
    'and the rules from "quorate list rules". A rule without a member applies to all, as in checkQuorum=false.',
    `The faults and bounds are ${settingNames.join(", ")}.`,
    "The scenario has these terms and last log indexes:",
    ...listTermsAndIndexes(cluster),
  ];
}
