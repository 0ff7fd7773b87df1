/**
 * Rejects rules that a module has changed in a way that would have no effect. With `{ ...rules, prevote: false }`,
 * `base` would go on using PreVote, and a module that livelocks without it would pass.
 */

import {
  optionalRuleDefinitions,
  requiredRuleDefinitions,
  type ClusterSettings,
  type RaftRuleDefinition,
} from "#model/raft/rules.ts";
import { suggestSimilarNames } from "#traces/util/suggest.ts";
import { HelperCallError } from "./helper-calls.ts";

/** It is written as a record, so that to omit a field is a compile error. */
const settingFields = Object.keys({
  members: true,
  electionTick: true,
  heartbeatTick: true,
  maxInflight: true,
  oneEntryPerAppend: true,
} satisfies Record<keyof ClusterSettings, true>);

export const ruleDefinitions = new Map<string, RaftRuleDefinition>(
  Object.entries({ ...requiredRuleDefinitions, ...optionalRuleDefinitions }),
);
export const rulesFields = [...ruleDefinitions.keys(), ...settingFields, "module", "quorum"];

/** @throws HelperCallError if a field does not exist, or a rule has an impossible value. */
export function assertKnownRules(rules: object): void {
  for (const name in rules) {
    const value = (rules as Record<string, string | boolean | undefined>)[name];
    const allowed = ruleDefinitions.get(name)?.values;
    if (allowed === undefined && !rulesFields.includes(name)) {
      const [similar] = suggestSimilarNames(name, rulesFields);
      const hint = similar ? `did you mean "${similar}"?` : '"quorate list rules" shows them';
      throw new HelperCallError(`there is no rule ${JSON.stringify(name)} (${hint})`);
    }
    if (allowed !== undefined && value !== undefined && !allowed.includes(value))
      throw new HelperCallError(
        `the rule ${name} cannot be ${JSON.stringify(value)} (expected one of ${allowed.join(", ")})`,
      );
  }
}
