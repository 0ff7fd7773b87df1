/**
 * Computes the steps of the term-by-term search's abstraction, by running the real step function.
 *
 * An abstract node omits the timers and a module's custom state (`own`), and stands for any member.
 * Most steps depend on none of these, so we run the step function once, with default values. Once a
 * kind of step is seen to depend on one of them, the abstraction is *refined*: steps of that kind are
 * run with every value, and have the union of the outcomes.
 *
 * For example, in some module member 3 never grants a vote. A real step of member 3 then matches no
 * step of the abstraction, so counterpart.ts calls `refine`. From then on, every MsgVote is run under
 * every assignment of IDs, and the search sees both a granted and a refused vote.
 */

import { uniqWith } from "es-toolkit";

import { VariantModuleContractError } from "#checker/core/variant-steps/step-call.ts";
import { drawTimeouts } from "#checker/model-check/methods/timeout-draws.ts";
import { nodeStateKey } from "#model/cluster/keys/state-keys.ts";
import { incrementTerm } from "#model/raft/ids.ts";
import {
  stepWithoutOutput,
  withTimeoutDraws,
  type InputWithoutTimeoutDraws,
  type RaftStepResult,
  type ConcreteTimeoutStepFunction,
  type InputWithChosenTimeouts,
  type StepFunctionCall,
} from "#model/raft/inputs.ts";
import type { NodeState, VariantModuleState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { copyNode, copyWith, withOwn } from "#model/raft/update.ts";
import {
  invertPermutation,
  relabelInput,
  relabelNode,
  relabelResult,
  type MemberPermutation,
} from "#model/reductions/relabel.ts";
import { listSymmetryPermutations } from "#model/reductions/symmetry.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import {
  createIncomingMessage,
  currentTermPlaceholder,
  earlierTermsPlaceholder,
  eraseHiddenState,
  listPeerIds,
} from "./term-model.ts";

/** The values with which a step fills in what an abstract node omits. */
export interface Variation {
  /** The real IDs of the members. By default, they are those of the abstraction. */
  readonly ids?: MemberPermutation | undefined;
  /** A module's custom state. By default, it has its initial value. */
  readonly own?: VariantModuleState | undefined;
  /**
   * A real call from which to copy the timers, their settings and the random timeouts. By default, the
   * timer has expired.
   */
  readonly timersFrom?: StepFunctionCall | undefined;
}

/** What one kind of step is known to depend on. */
interface Dependencies {
  onIds: boolean;
  onOwn: boolean;
  /** The calls whose timers are tried. `undefined` stands for the expired timer of an abstract node. */
  readonly timers: (StepFunctionCall | undefined)[];
}

/** The maximum number of values of `own`, or of the timers, that a kind of step is run with. */
export const maxVariedValues = 32;

export const kindOf = (input: InputWithoutTimeoutDraws): string =>
  input.kind === "deliver" ? input.message.type : input.kind;

export class AbstractProtocol {
  /** The number of refinements so far. Each one invalidates the outcomes computed before it. */
  refinements = 0;
  /** Whether a kind of step has too many variations, so that its outcomes are incomplete. */
  hasTooManyVariations = false;
  /**
   * The values of a module's custom state that any step has produced. `undefined` stands for the
   * initial one.
   */
  readonly ownValues: (VariantModuleState | undefined)[] = [undefined];
  /** Every permutation of the members. The first one changes nothing. */
  readonly renamings: readonly MemberPermutation[];

  readonly #ownKeys = new Set<string>();
  /** For each step, how many of `ownValues` it has been run with. */
  readonly #triedOwnValues = new Map<string, number>();
  readonly #dependencies = new Map<string, Dependencies>();
  readonly #draws: readonly number[];

  constructor(
    readonly rules: RaftRules,
    readonly step: ConcreteTimeoutStepFunction,
  ) {
    const all = rules.members.map((_, i) => i);
    this.renamings = [all, ...listSymmetryPermutations(all.length, [all])];
    this.#draws = drawTimeouts(0, rules);
  }

  /**
   * Returns the distinct outcomes of an input at an abstract node. A tick in an earlier term stands
   * for a whole campaign, including its pre-votes.
   *
   * These steps may give `own` a new value. That is added to `ownValues`, and can count as a refinement.
   */
  listOutcomes(node: NodeState, input: InputWithoutTimeoutDraws): RaftStepResult[] {
    const dependencies = this.#dependencies.get(kindOf(input));
    if (dependencies === undefined) return [this.runVariation(node, input, {})];
    const { onIds, onOwn, timers } = dependencies;
    const owns = onOwn ? this.ownValues.slice(0, maxVariedValues) : [undefined];
    this.hasTooManyVariations ||= onOwn && this.hasTooManyOwnValues;

    const outcomes: RaftStepResult[] = [];
    for (const ids of onIds ? this.renamings : [undefined]) {
      for (const own of owns) {
        for (const call of timers)
          outcomes.push(this.runVariation(node, input, { ids, own, timersFrom: call }));
      }
    }
    return uniqWith(outcomes, isSameOutcome);
  }

  /**
   * Records that steps of the same kind as `input` depend on the parts that the variation sets, so that
   * `listOutcomes` varies those.
   */
  refine(input: InputWithoutTimeoutDraws, { ids, own, timersFrom }: Variation): void {
    const kind = kindOf(input);
    const known = this.#dependencies.get(kind) ?? {
      onIds: false,
      onOwn: false,
      timers: [undefined],
    };
    known.onIds ||= ids !== undefined;
    known.onOwn ||= own !== undefined;
    if (timersFrom !== undefined) known.timers.push(timersFrom);
    this.hasTooManyVariations ||= known.timers.length > maxVariedValues;
    this.#dependencies.set(kind, known);
    this.refinements += 1;
  }

  /** Whether `own` takes so many values that others may well be reachable, as with a counter. */
  get hasTooManyOwnValues(): boolean {
    return this.ownValues.length > maxVariedValues;
  }

  /**
   * Runs a step with the first `count` values of `own`, and refines the abstraction if one gives a new outcome.
   * A refinement only adds outcomes, so a value that has given none is not tried again, even in a later search.
   */
  tryOwnValues(node: NodeState, input: InputWithoutTimeoutDraws, count: number): void {
    if (this.#dependencies.get(kindOf(input))?.onOwn) return;
    const key = `${nodeStateKey(node)} ${JSON.stringify(input)}`;
    // The search itself has run every step with the initial value.
    const untried = this.ownValues.slice(this.#triedOwnValues.get(key) ?? 1, count);
    if (untried.length === 0) return;
    this.#triedOwnValues.set(key, count);

    const known = this.listOutcomes(node, input);
    const own = untried.find((each) => {
      const outcome = this.runVariation(node, input, { own: each });
      return !known.some((other) => isSameOutcome(other, outcome));
    });
    if (own !== undefined) this.refine(input, { own });
  }

  /** Returns the outcome of an input at an abstract node in one variation. */
  runVariation(
    node: NodeState,
    input: InputWithoutTimeoutDraws,
    { ids, own, timersFrom }: Variation,
  ): RaftStepResult {
    const rules = timersFrom?.rules ?? this.rules;
    let concreteInput: InputWithChosenTimeouts = withTimeoutDraws(
      input,
      timersFrom?.input.draws ?? this.#draws,
    );
    let before = own === undefined ? node : withOwn(node, own);
    if (timersFrom !== undefined) before = copyTimers(timersFrom.node, before);
    if (ids !== undefined) {
      before = relabelNode(before, { permutation: ids });
      concreteInput = relabelInput(concreteInput, { permutation: ids });
    }

    const isCampaign = input.kind === "tick" && node.term === earlierTermsPlaceholder;
    let result = isCampaign
      ? this.#campaign(before, concreteInput, rules)
      : this.runGeneratedStep(before, concreteInput, rules);
    if (ids !== undefined) result = relabelResult(result, { permutation: invertPermutation(ids) });
    return copyWith(result, { node: eraseHiddenState(result.node, this.rules) });
  }

  /**
   * Calls the step function on arguments that no real execution may produce. A module is therefore
   * not blamed if it breaks its contract on them. The step counts as a panic instead, which the
   * search cannot confirm without a real execution.
   */
  runGeneratedStep(
    node: NodeState,
    input: InputWithChosenTimeouts,
    rules: RaftRules,
  ): RaftStepResult {
    try {
      const result = this.step(node, input, rules);
      this.recordOwnValue(result.node);
      return result;
    } catch (error) {
      if (!(error instanceof VariantModuleContractError)) throw error;
      return { ...stepWithoutOutput(node), panic: error.message };
    }
  }

  /**
   * Remembers a node's custom state. If any kind of step depends on that state, a new value counts as a
   * refinement.
   */
  recordOwnValue({ own }: NodeState): void {
    if (own === undefined) return;
    const key = JSON.stringify(own);
    if (this.#ownKeys.has(key)) return;
    this.#ownKeys.add(key);
    this.ownValues.push(own);
    if ([...this.#dependencies.values()].some(({ onOwn }) => onOwn)) this.refinements += 1;
  }

  /** Ticks a node and grants its pre-votes. The term that it enters becomes the current term. */
  #campaign(node: NodeState, tick: InputWithChosenTimeouts, rules: RaftRules): RaftStepResult {
    let last = this.runGeneratedStep(node, tick, rules);
    for (const peer of listPeerIds(node, rules)) {
      if (last.node.role !== "preCandidate" || last.node.term !== node.term) break;
      const term = incrementTerm(node.term);
      const message = createIncomingMessage(node, peer, "MsgPreVoteResp", { term });
      last = this.runGeneratedStep(
        last.node,
        { kind: "deliver", message, draws: tick.draws },
        rules,
      );
    }

    // A module may raise its term by more than 1. Shift the terms back, so that the new one is the
    // current term.
    const skipped = last.node.term - currentTermPlaceholder;
    if (skipped <= 0) return last;
    return relabelResult(last, {
      permutation: this.renamings[0],
      termOf: (term) => term - skipped,
    });
  }
}

/** Returns `node` with the timers of `source`. */
export const copyTimers = (
  { electionElapsed, heartbeatElapsed, timeout }: NodeState,
  node: NodeState,
) => copyNode(node, { electionElapsed, heartbeatElapsed, timeout });

const isSameOutcome = (a: RaftStepResult, b: RaftStepResult): boolean =>
  a.panic === b.panic &&
  isJsonEqual(a.node, b.node) &&
  a.sent.length === b.sent.length &&
  a.sent.every((message) => b.sent.some((other) => isJsonEqual(message, other)));
