/**
 * Validates the rules that a module's step passes to `base` or to a helper. A step may change them,
 * as in `base(node, input, { ...rules, preVote: false })`. But some changes would silently do
 * nothing:
 *
 * - With the typo `prevote: false`, `base` would go on using PreVote, and a module that livelocks
 *   without it would pass.
 * - With `fsync: "never"`, the searches would still inject no power loss, and a module that loses
 *   writes would pass.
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

/**
 * The fields of `rules` that are cluster settings. They are listed as a record, so that omitting
 * one is a compile error.
 */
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

/**
 * Like `assertKnownRules`, but skips an object that has already passed. A search uses the same few
 * objects in millions of steps.
 */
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
  // The server applies this rule outside the step, when it advances the timer after a restart.
  restartTicks: "refused",
  // The server applies this rule outside the step, when it retries a read.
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

/**
 * Checks the rules that the running step passes on against those that it was given.
 *
 * @throws RefusedCallError if it has changed a rule that only a declaration can change.
 */
export function assertChangeableRules(passed: VersionRules): void {
  const { rules: given } = runningModule;
  if (given === null || passed === given) return;

  for (const name of refusedRules) {
    if (passed[name] === given[name]) continue;
    const defaultValue = ruleDefinitions.get(name)!.values[0];
    const value = passed[name] ?? defaultValue;
    if (value !== (given[name] ?? defaultValue))
      refuseCall(
        `a step cannot change the rule ${name}. Declare rules: { ${name}: ${JSON.stringify(value)} } in the module, and remove it from the call`,
      );
  }
  // The searches request joint changes only if the module declares them, so they would never be
  // tried.
  if (allowsJointChanges(passed) && !allowsJointChanges(given))
    refuseCall(
      `a step cannot turn on joint changes. Declare rules: { jointChanges: "${passed.jointChanges}" } in the module, and remove it from the call`,
    );
  if (passed.unsupported !== undefined && passed.unsupported !== given.unsupported)
    refuseCall(
      "a step cannot change what is unsupported. Declare unsupported: […] in the module, and remove it from the call",
    );
}

/**
 * Rejects a call that changes `electionTick` in the belief that this changes the election timeout.
 * Timeouts come from `input.draws`. A passed `electionTick` sets only the length of a lease and the
 * period of CheckQuorum. So it is accepted only if the call uses it for one of those, or also
 * passes new `draws`.
 *
 * @param use - What the call would read `electionTick` for, if anything.
 */
export function assertEffectiveElectionTick(
  passed: RaftRules,
  draws: unknown,
  use: "lease" | "quorumCheck" | null,
): void {
  const { rules: given, draws: givenDraws } = runningModule;
  if (given === null || passed.electionTick === given.electionTick || draws !== givenDraws) return;
  if (use === "quorumCheck" || (use === "lease" && hasLease(passed))) return;
  refuseCall(
    "a passed electionTick changes no election timeout. To change that, pass other input.draws, or use --election-tick. For a lease or CheckQuorum, pass it only with messages and with a leader's ticks",
  );
}
