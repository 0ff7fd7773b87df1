/**
 * Lists the assumptions of the term-by-term search (term-search.ts), and explains to a user how their
 * variant breaks one. For example:
 *
 *     the rules violate the assumption that terms never decrease, and a message carries its sender's
 *     term. When a follower in term 5 receives MsgHeartbeat of term 4, it changes its term. Ignore
 *     messages of older terms, or add --scenario to check only a scenario, or …
 *
 * The checks look only at what the step function did, and never at the variant's flags, so they apply
 * to any code. The assumption `simulation` is checked in counterpart.ts.
 */

import { uniq } from "es-toolkit";

import type { InputWithoutTimeoutDraws, RaftStepResult } from "#model/raft/inputs.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { formatList } from "#traces/util/format.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import {
  campaignsOnce,
  needsMajorityOfVotes,
  recordsVotes,
  type MonitoredStep,
} from "#checker/core/exhaustive/invariants/step-rules.ts";
import { isAssumedAlwaysInFlight } from "./term-model.ts";

const assumptionTexts = {
  termOrder: "terms never decrease, and a message carries its sender's term",
  oneLeader:
    "a member votes and campaigns once per term, leads only with the votes of a majority, and otherwise addresses only the leader",
  copiedEntries: "a leader appends each entry, and the others only copy it",
  simulation:
    "stale messages, rejections, flow control and the distance between terms do not affect votes, logs or commit indexes",
  cuts: "no append, commit or compaction ends within a run of entries that were committed initially",
  finiteState: "a member has few states within a term",
} as const;

/** The arguments and the result of one call of the step function. */
export interface AuditedCall {
  readonly node: NodeState;
  readonly input: InputWithoutTimeoutDraws;
  readonly result: RaftStepResult;
}

export interface BrokenAssumption {
  readonly name: keyof typeof assumptionTexts;
  /** The step that breaks the assumption. No single step breaks `finiteState`. */
  readonly step?: AuditedCall;
}

export const obeysTermOrder = (before: NodeState, { node, sent }: RaftStepResult): boolean =>
  node.term >= before.term &&
  sent.every((message) => isAssumedAlwaysInFlight(message) || message.term === node.term);

/**
 * The rules that together imply that each term has at most one leader, who is elected only once (see
 * step-rules.ts).
 */
const votingRules = [recordsVotes, campaignsOnce, needsMajorityOfVotes];

export const obeysVotingRules = ({ members }: RaftRules, step: MonitoredStep): boolean =>
  votingRules.every(({ isObeyed }) => isObeyed(step, members));

/** Says what the proof expected, what the step did instead, and what to try. */
export function describeBrokenAssumption({ name, step }: BrokenAssumption): string {
  const problem = `the rules violate the assumption that ${assumptionTexts[name]}`;
  const advice = "add --scenario to check only a scenario, or drop --property for a random search";
  if (step === undefined) return `${problem}; ${advice}`;

  const sentences = [problem, `${describeTrigger(step)}, it ${describeEffects(step)}`];
  if (name === "simulation")
    sentences.push("The proof expected no effect, a step-down, or a step that it has searched");
  if (receivesStaleMessage(step)) sentences.push(`Ignore messages of older terms, or ${advice}`);
  else sentences.push(`If that is intended, ${advice}`);
  return sentences.join(". ");
}

function describeTrigger({ node, input }: AuditedCall): string {
  const role = node.role === "preCandidate" ? "pre-candidate" : node.role;
  if (input.kind !== "deliver") return `In the "${input.kind}" step of a ${role}`;

  const { type, term, context } = input.message;
  const delivery = `When a ${role} in term ${node.term} receives ${type} of term ${term}`;
  return context ? `${delivery} with the context "${context}"` : delivery;
}

function describeEffects({ node, result }: AuditedCall): string {
  const fields = ["role", "term", "vote", "log", "commit"] as const;
  const changed = fields.filter((field) => !isJsonEqual(node[field], result.node[field]));
  const sent = uniq(result.sent.map(({ type }) => type));

  const effects: string[] = [];
  if (changed.length > 0) effects.push(`changes its ${formatList(changed)}`);
  if (sent.length > 0) effects.push(`sends ${formatList(sent)}`);
  if (result.panic !== null) effects.push("panics");
  return effects.length > 0 ? effects.join(", and ") : "changes other fields";
}

/** Term 0 marks a local message, which is never stale. */
const receivesStaleMessage = ({ node, input }: AuditedCall): boolean =>
  input.kind === "deliver" && input.message.term > 0 && input.message.term < node.term;
