/**
 * Describes the model in which a trace was found: its variant, initial state, network, clocks and bounds.
 *
 * A trace's names can be edited without breaking its replay, so we describe it from the fields that a replay
 * verifies. A trace named "etcd-3.6" whose rules enable PreVote is shown as "etcd-3.6 (etcd-3.6+prevote)".
 */

import { minBy, pickBy, union } from "es-toolkit";

import { nameBudgets } from "#model/cluster/scenarios/budgets.ts";
import { etcdVariants } from "#model/cluster/variants/variants.ts";
import { listRuleValues, type VersionRules } from "#model/raft/rules.ts";
import type { Trace } from "#traces/format/documents.ts";
import { formatNetworkLink } from "#traces/format/member-names.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";

/** Returns the built-in variant that is closest to some rules, and the rules that differ from it. */
export function findClosestVariant({ module, ...rules }: VersionRules) {
  const values = listRuleValues(rules);
  const candidates = etcdVariants.map(({ name, rules: known }) => {
    const fields = union(Object.keys(rules), Object.keys(known)) as (keyof typeof rules)[];
    const changed = fields.filter((field) => rules[field] !== known[field]);
    return {
      name,
      changes: changed.map((field) => `${field}=${rules[field] ?? values.get(field)}`),
    };
  });
  return minBy(candidates, ({ changes }) => changes.length)!;
}

/** Describes the model of a trace as labeled values. */
export function describeTraceConfiguration(trace: Trace) {
  const { electionTick, tickMs } = trace.scenarioSettings;
  const { delay, order, skew, timers, fairTimeouts } = trace.network;
  const timing =
    delay === "sync" || delay === "async" || delay === 0
      ? {
          sync: "synchronous",
          async: "asynchronous",
          0: "delivery before the receiver's next tick",
        }[delay]
      : `bounded delay (${formatCountWithNoun(delay, "tick")})`;
  const clocks = [
    timers === "free" ? "timers expire at any time" : `timeout ${electionTick} × ${tickMs} ms`,
    skew === "async" ? "unbounded skew" : `skew up to ${formatCountWithNoun(skew, "tick")}`,
  ];
  if (fairTimeouts === false) clocks.push("timeouts may collide forever");
  return {
    Rules: describeRules(trace),
    Overrides: listOverrides(trace.scenarioSettings).join("; ") || "none",
    Start: describeStart(trace),
    Network: `${timing}, ${order === "fifo" ? "FIFO" : "with reordering"}`,
    Clocks: clocks.join(", "),
    Bounds: describeBounds(trace),
  };
}

/** Lists the members with rules of their own, as in "mn-1 has preVote=true". */
export const listOverrides = ({ memberOverrides = {} }: Trace["scenarioSettings"]): string[] =>
  Object.entries(memberOverrides).map(
    ([name, own]) => `${name} has ${listSettings(own).join(", ")}`,
  );

const listSettings = (settings: object): string[] =>
  Object.entries(settings).map(([name, value]) => `${name}=${value}`);

export function describeRules({
  variant,
  rules,
  rollout,
}: Pick<Trace, "variant" | "rules" | "rollout">): string {
  if (rollout !== undefined) {
    const [from, to] = [rollout.from, rollout.to].map(({ name, rules }) =>
      describeRules({ variant: name, rules }),
    );
    return `a rolling upgrade from ${from} to ${to}`;
  }
  // A module with `storage` gets this rule only as a default, which its `sync` replaces.
  const { fsync, ...others } = rules;
  const isDefault = rules.module !== undefined && fsync === "beforeSend";
  const { name, changes } = findClosestVariant(isDefault ? others : rules);
  if (rules.module !== undefined) changes.push(`module ${rules.module.slice(0, 8)}`);
  const actual = changes.length === 0 ? name : `${name} with ${changes.join(", ")}`;
  return actual === variant ? variant : `${variant} (${actual})`;
}

function describeStart({ scenarioSettings }: Trace): string {
  const { name, start, members, term, cluster, voters, broken, flappingLinks } = scenarioSettings;
  const size = formatCountWithNoun(members, "member");
  let origin = name === start ? name : `${name} (the state of ${start})`;
  if (cluster !== undefined) origin = `${name} (a state given in the trace)`;
  const parts = [origin, cluster === undefined ? `${size}, term ${term}` : size];
  if (voters !== undefined) parts.push(formatCountWithNoun(voters.length, "voter"));
  for (const [state, links = []] of Object.entries({ broken, flapping: flappingLinks })) {
    const names = links.map(formatNetworkLink);
    if (state === "flapping" && names.length === members * (members - 1))
      parts.push("any link may break");
    else parts.push(...names.map((name) => `${name} ${state}`));
  }
  return parts.join(", ");
}

type Settings = Required<Trace["scenarioSettings"]>;

/** The name of a setting that is either on or off. */
type ScenarioSwitch = {
  [Name in keyof Settings]: Settings[Name] extends boolean ? Name : never;
}[keyof Settings];

const switchDescriptions: Record<ScenarioSwitch, string> = {
  oneEntryPerAppend: "one entry per append",
  unlimitedFaults: "any number of partitions and heals",
  openEndedPauses: "pauses of any length",
  sparesLeaders: "no fault hits a connected leader or candidate",
  queuesWhileDown: "messages wait for a member that is down",
  messagesOutliveCrashes: "messages in flight survive a crash",
  appliesLate: "members may apply entries late",
};

function describeBounds({ scenarioSettings, network, bounds, claim }: Trace): string {
  const { budgets, steps, pauseTicks, maxInflight, removedMembers } = scenarioSettings;
  const counts = nameBudgets(scenarioSettings).flatMap(({ name, nouns }) => {
    if (name === "soloCampaigns" && network.timers === "free") return [];
    const count = budgets[name];
    const isShown = count !== undefined && (count > 0 || name === "soloCampaigns");
    return isShown ? `${count} ${nouns[count === 1 ? 0 : 1]}` : [];
  });
  if (steps) counts.push(formatCountWithNoun(steps.length, "planned membership change"));
  if (network.loss > 0) counts.push(formatCountWithNoun(network.loss, "lost message"));
  if (network.dup > 0) counts.push(formatCountWithNoun(network.dup, "duplicated message"));
  if (bounds.maxCampaigns !== null)
    counts.push(formatCountWithNoun(bounds.maxCampaigns, "election round"));
  counts.push(`${formatCountWithNoun(bounds.capacity, "message")} per channel`);
  const switches = Object.entries(switchDescriptions)
    .filter(([name]) => scenarioSettings[name as ScenarioSwitch])
    .map(([, description]) => description);
  const settings = listSettings(pickBy({ pauseTicks, maxInflight, removedMembers }, Boolean));
  // The playground uses budgets that nobody can exhaust, so listing them would say nothing.
  const isPlayed = scenarioSettings.name === "what-if" && /walk|counterexample/.test(claim.kind);
  const limits = isPlayed ? "one run, played by hand" : `up to ${counts.join(", ")}`;
  return [limits, ...switches, ...settings].join("; ");
}
