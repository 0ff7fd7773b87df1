/**
 * Rejects rules that a module has changed in a way that would have no effect. With `{ ...rules, prevote: false }`,
 * `base` would go on using PreVote, and a module that livelocks without it would pass. With `fsync: "never"`, no search
 * would lose power, and a module that loses writes would pass.
 */

import {
  allowsJointChanges,
  hasLease,
  optionalRuleDefinitions,
  requiredRuleDefinitions,
  type ClusterSettings,
  type RaftRuleDefinition,
  type RaftRules,
  type VersionRules,
} from "#model/raft/rules.ts";
import { suggestSimilarNames } from "#traces/util/suggest.ts";
import { refuseCall, runningModule } from "./helper-calls.ts";

/** It is written as a record, so that to omit a field is a compile error. */
export const settingFields = Object.keys({
  members: true,
  electionTick: true,
  heartbeatTick: true,
  maxInflight: true,
  oneEntryPerAppend: true,
} satisfies Record<keyof ClusterSettings, true>);

export const ruleDefinitions = new Map<string, RaftRuleDefinition>(
  Object.entries({ ...requiredRuleDefinitions, ...optionalRuleDefinitions }),
);
export const rulesFields = [
  ...ruleDefinitions.keys(),
  ...settingFields,
  "module",
  "unsupported",
  "quorum",
];

/** @throws RefusedCallError if a field does not exist, or a rule has an impossible value. */
export function assertKnownRules(rules: object): void {
  for (const name in rules) {
    const value = (rules as Record<string, string | boolean | undefined>)[name];
    const allowed = ruleDefinitions.get(name)?.values;
    if (allowed === undefined && !rulesFields.includes(name))
      refuseCall(describeUnknownRule(name, rulesFields));
    if (allowed !== undefined && value !== undefined && !allowed.includes(value))
      refuseCall(
        `the rule ${name} cannot be ${JSON.stringify(value)} (expected one of ${allowed.join(", ")})`,
      );
  }
}

const knownRules = new WeakSet<object>();

/** Like `assertKnownRules`, for a search, which passes the same few objects in millions of steps. */
export function assertKnownRulesOnce(rules: object): void {
  if (knownRules.has(rules)) return;
  assertKnownRules(rules);
  if (Object(rules) === rules) knownRules.add(rules);
}

export function describeUnknownRule(name: string, known: readonly string[]): string {
  const [similar] = suggestSimilarNames(name, known);
  const hint = similar ? `did you mean "${similar}"?` : '"quorate list rules" shows them';
  return `there is no rule ${JSON.stringify(name)} (${hint})`;
}

type RuleName = Exclude<keyof VersionRules, "module" | "unsupported">;

/**
 * Says for each rule whether a step may pass another value to `base`. That is "refused" if the rule
 * takes effect outside a step, where the model sees only the declared value.
 *
 * passed-rules.test.ts compares the model that declares an allowed value with the one that passes it.
 */
export const passingByRule: Record<RuleName, "allowed" | "refused"> = {
  // It decides whether a disk can stall and lose power.
  fsync: "refused",
  // The server ticks after a restart.
  restartTicks: "refused",
  // The server retries a read.
  repeatedRead: "refused",
  // It decides which fields a node has in the initial state.
  changeCounts: "refused",

  checkQuorum: "allowed",
  preVote: "allowed",
  higherTermLead: "allowed",
  answersOldLeader: "allowed",
  lowerTermPreVote: "allowed",
  preVoteGrantTerm: "allowed",
  preCandidateKeeps: "allowed",
  voteNeeds: "allowed",
  tally: "allowed",
  newLeader: "allowed",
  appendsAfterAccept: "allowed",
  wording: "allowed",
  rejectionHint: "allowed",
  timeoutNow: "allowed",
  forwardsAs: "allowed",
  ownVote: "allowed",
  commitUpdate: "allowed",
  fullWindow: "allowed",
  knownMatch: "allowed",
  snapshotStarts: "allowed",
  snapshotEnds: "allowed",
  staleRejection: "allowed",
  demotedTransferee: "allowed",
  nonMemberRead: "allowed",
  readOnly: "allowed",
  earlyRead: "allowed",
  removedLeaderRead: "allowed",
  heartbeatContext: "allowed",
  firstChange: "allowed",
  jointChanges: "allowed",
  lease: "allowed",
  timerReset: "allowed",
};

const refusedRules = (Object.keys(passingByRule) as RuleName[]).filter(
  (name) => passingByRule[name] === "refused",
);

/** @throws RefusedCallError if the running step passes on other rules than it got, and no step can change them. */
export function assertChangeableRules(passed: VersionRules): void {
  const { rules: own } = runningModule;
  if (own === null || passed === own) return;

  for (const name of refusedRules) {
    if (passed[name] === own[name]) continue;
    const usual = ruleDefinitions.get(name)!.values[0];
    const value = passed[name] ?? usual;
    if (value !== (own[name] ?? usual))
      refuseCall(
        `a step cannot change the rule ${name}. Declare rules: { ${name}: ${JSON.stringify(value)} } in the module, and remove it from the call`,
      );
  }
  // Only the declaration makes a search request a joint change.
  if (allowsJointChanges(passed) && !allowsJointChanges(own))
    refuseCall(
      `a step cannot turn on joint changes. Declare rules: { jointChanges: "${passed.jointChanges}" } in the module, and remove it from the call`,
    );
  if (passed.unsupported !== undefined && passed.unsupported !== own.unsupported)
    refuseCall(
      "a step cannot change what is unsupported. Declare unsupported: […] in the module, and remove it from the call",
    );
}

/**
 * A passed `electionTick` sets the length of a lease and the period of CheckQuorum, and nothing else. With the step's
 * own `draws`, any other call that passes one must be meant to change the election timeout, and would not.
 *
 * @param use - What the call would read `electionTick` for, if anything.
 * @throws RefusedCallError
 */
export function assertEffectiveElectionTick(
  passed: RaftRules,
  draws: unknown,
  use: "lease" | "quorumCheck" | null,
): void {
  const { rules: own, draws: ownDraws } = runningModule;
  if (own === null || passed.electionTick === own.electionTick || draws !== ownDraws) return;
  if (use === "quorumCheck" || (use === "lease" && hasLease(passed))) return;
  refuseCall(
    "a passed electionTick changes no election timeout. To change that, pass other input.draws, or use --election-tick. For a lease or CheckQuorum, pass it only with messages and with a leader's ticks",
  );
}
