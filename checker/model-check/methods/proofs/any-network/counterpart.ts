/**
 * Checks the `simulation` assumption of the term-by-term search (term-search.ts) on one concrete step.
 *
 * The search is sound if every concrete step has a *counterpart*: a step of the search that starts from
 * the same abstract node, ends in the same abstract node, and sends at least the same messages.
 *
 * For example, a leader in term 7 gets a rejected append of term 9, and steps down. The search never
 * delivers that message, but it lets any member enter a term as a follower, so the step has a
 * counterpart. If a module made that leader truncate its log too, the step would have none.
 */

import { noTerm, type Term } from "#model/raft/ids.ts";
import {
  stepWithoutOutput,
  type InputWithoutTimeoutDraws,
  type RaftStepResult,
  type StepFunctionCall,
} from "#model/raft/inputs.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import {
  invertPermutation,
  relabelMessage,
  relabelNode,
  relabelResult,
  type MemberPermutation,
  type Relabeling,
} from "#model/reductions/relabel.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import type { AbstractProtocol, Variation } from "./abstract-protocol.ts";
import {
  createAbstractFollower,
  createDeliveryInput,
  currentTermPlaceholder,
  earlierTermsPlaceholder,
  eraseHiddenState,
  isAssumedAlwaysInFlight,
  isPossibleAppend,
  listCompetingVoteRequests,
  listRunsWithSnapshot,
  listSpontaneousInputs,
  asLeaderlessFollower,
  tickInput,
} from "./term-model.ts";

/** A concrete step, translated into the terms of the abstraction. */
interface TranslatedStep {
  readonly source: NodeState;
  /** The message that the step delivers, if it is a delivery. */
  readonly received: Message | null;
  readonly outcome: RaftStepResult;
}

/**
 * Looks for the counterpart of a concrete step. If it exists only with member IDs, timers or module
 * state that the abstraction does not try yet, this refines `protocol` so that it does.
 *
 * @param ids - For each member of the abstraction, the index of the concrete member that it stands for.
 * @returns Whether the step now has a counterpart.
 */
export function ensureCounterpart(
  protocol: AbstractProtocol,
  call: StepFunctionCall,
  ids: MemberPermutation,
): boolean {
  const { rules } = protocol;
  if (call.result.node.term < call.node.term) return false;
  const step = translateStep(call, ids, rules);
  if (isIdleOrStepsDown(step, rules)) return true;

  const variation: Variation = { ids, own: call.node.own, timersFrom: call };
  // A spontaneous input is one that the search applies at any time, such as a tick or a write.
  const spontaneous = listSpontaneousInputs(step.source, rules);
  const { received } = step;
  if (received === null || !isDeliveredBySearch(received)) {
    const inputs = [guessSpontaneousInput(call, spontaneous), ...spontaneous];
    return hasCounterpart(protocol, step, inputs) || refineFor(protocol, step, inputs, variation);
  }

  return listDeliveriesBySender(step.source, received).every(
    (inputs) =>
      hasCounterpart(protocol, step, [...inputs, ...spontaneous]) ||
      refineFor(protocol, step, inputs, variation),
  );
}

/** Makes the term in which a step ends the current term, and erases what the abstraction omits. */
function translateStep(
  call: StepFunctionCall,
  ids: MemberPermutation,
  rules: RaftRules,
): TranslatedStep {
  const { node, input, result } = call;
  const relabeling = createTranslation(call, ids);

  // A member that enters the term in this step brings along only its log and its commit index.
  const before = relabelNode(node, relabeling);
  const source =
    before.term < currentTermPlaceholder
      ? createAbstractFollower(before.id, before, earlierTermsPlaceholder, rules)
      : eraseHiddenState(before, rules);

  const received = input.kind === "deliver" ? relabelMessage(input.message, relabeling) : null;
  const relabeled = relabelResult(result, relabeling);
  const outcome = Object.assign(relabeled, { node: eraseHiddenState(relabeled.node, rules) });
  return { source, received, outcome };
}

/** Shifts terms so that a step ends in the current one. Earlier terms of entries become 1, 2, …. */
function createTranslation(
  { node, input, result }: StepFunctionCall,
  ids: MemberPermutation,
): Relabeling {
  const received = input.kind === "deliver" ? [input.message] : [];
  // A panic leaves the node unchanged, although it belongs to the term of its message.
  const panicTerm = result.panic === null ? noTerm : (received[0]?.term ?? noTerm);
  const stepTerm = Math.max(result.node.term, panicTerm);

  const logTerms = listLogTerms([node, result.node], [...received, ...result.sent]);
  const shift = (term: number) => currentTermPlaceholder + term - stepTerm;
  return {
    permutation: invertPermutation(ids),
    termOf: shift,
    entryTermOf: (term) => (term >= stepTerm ? shift(term) : logTerms.indexOf(term) + 1),
  };
}

/** Lists the distinct nonzero terms of the entries that nodes and messages refer to, ascending. */
export function listLogTerms(nodes: readonly NodeState[], messages: readonly Message[]): Term[] {
  const terms: Term[] = [];
  const add = (term: Term): void => {
    if (term !== noTerm && !terms.includes(term)) terms.push(term);
  };
  for (const { log } of nodes) for (const { term } of listRunsWithSnapshot(log)) add(term);
  for (const { logTerm, entries } of messages) {
    add(logTerm);
    for (const { term } of entries) add(term);
  }
  return terms.length > 1 ? terms.sort((a, b) => a - b) : terms;
}

/** Tests for the two counterparts that need no step function: doing nothing, and stepping down. */
function isIdleOrStepsDown(step: TranslatedStep, rules: RaftRules): boolean {
  const { source } = step;
  const isInTerm = source.term >= currentTermPlaceholder;
  if (isInTerm && covers(stepWithoutOutput(source), step)) return true;
  return covers(stepWithoutOutput(asLeaderlessFollower(source, rules)), step);
}

/** Tests whether the search delivers a message. Any other may do only what a node can do spontaneously. */
const isDeliveredBySearch = (message: Message): boolean =>
  message.term === currentTermPlaceholder && !isAssumedAlwaysInFlight(message);

/**
 * Returns the input that most likely gives a counterpart, so that it can be tried first. A forwarded
 * write acts like a local one. Any other delivery may be the pre-vote that completes a campaign, and
 * the search models a whole campaign as one tick.
 */
function guessSpontaneousInput(
  { input }: StepFunctionCall,
  spontaneous: readonly InputWithoutTimeoutDraws[],
): InputWithoutTimeoutDraws {
  const isForwardedWrite = input.kind === "deliver" && input.message.type === "MsgProp";
  if (input.kind === "deliver" && !isForwardedWrite) return tickInput;
  const kind = isForwardedWrite ? "propose" : input.kind;
  return spontaneous.find((other) => other.kind === kind) ?? tickInput;
}

/**
 * Lists the inputs by which the search would deliver a message, once for each role that its sender may
 * have. Each list must contain a counterpart.
 *
 * A vote request may come from the term's leader, and is then delivered unchanged. It may also come
 * from a competing candidate, whose requests the search replaces with two extreme ones
 * (`listCompetingVoteRequests`).
 */
function listDeliveriesBySender(node: NodeState, message: Message): InputWithoutTimeoutDraws[][] {
  const unchanged = [createDeliveryInput(message)];
  if (message.type !== "MsgVote") return [unchanged];
  return [unchanged, listCompetingVoteRequests(node, message.from).map(createDeliveryInput)];
}

const hasCounterpart = (
  protocol: AbstractProtocol,
  step: TranslatedStep,
  inputs: readonly InputWithoutTimeoutDraws[],
): boolean =>
  inputs.some((input) =>
    protocol.listOutcomes(step.source, input).some((outcome) => covers(outcome, step)),
  );

/** Tests whether an outcome of the abstraction does everything that a step does. */
function covers({ node, sent, panic }: RaftStepResult, { outcome }: TranslatedStep): boolean {
  if (panic !== null || outcome.panic !== null) return panic !== null && outcome.panic !== null;
  const isSentInAbstraction = (message: Message): boolean =>
    isAssumedAlwaysInFlight(message) ||
    isPossibleAppend(node, message) ||
    sent.some((other) => isJsonEqual(message, other));
  return isJsonEqual(node, outcome.node) && outcome.sent.every(isSentInAbstraction);
}

/**
 * Refines the abstraction by as little of `variation` as gives a step a counterpart, because each part
 * multiplies the work of the search. Returns false if even all of it does not.
 */
function refineFor(
  protocol: AbstractProtocol,
  step: TranslatedStep,
  inputs: readonly InputWithoutTimeoutDraws[],
  variation: Variation,
): boolean {
  for (const input of inputs) {
    const isEnough = (tried: Variation): boolean =>
      covers(protocol.runVariation(step.source, input, tried), step);
    if (!isEnough(variation)) continue;

    let needed = variation;
    for (const part of ["timersFrom", "own", "ids"] as const) {
      const smaller = { ...needed, [part]: undefined };
      if (isEnough(smaller)) needed = smaller;
    }
    protocol.refine(input, needed);
    return true;
  }
  return false;
}
