/**
 * Tests that concrete steps have matching steps, or *counterparts*, in the abstraction
 * (counterpart.ts). The term-by-term search is sound only if all do. There are infinitely many, so we
 * test some from three sources:
 * 1. Random executions, whose steps certainly occur.
 * 2. Generated steps (step-generator.ts), for states that random executions seldom reach.
 * 3. Known steps, repeated with every value that a module's custom state (`own`) has been seen to take.
 *
 * For example, a module forgets its vote if it gets a heartbeat from two terms ago. The search never
 * delivers such a message, and would prove that module safe. A generated step delivers one, and finds
 * that its effect has no counterpart. The proof then verifies nothing.
 */

import { findKey, range } from "es-toolkit";

import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import { safetyProperties } from "#checker/core/properties/properties.ts";
import type { Random } from "#checker/core/random.ts";
import {
  observeNode,
  unreadSharedState,
} from "#checker/model-check/methods/sampling/observed-steps.ts";
import {
  addCoverage,
  recordCoverage,
  runWithoutCoverage,
} from "#checker/model-check/modules/coverage/coverage.ts";
import {
  logIndexFieldNames,
  mapNumericFields,
  termFieldNames,
} from "#model/cluster/keys/numbered-fields.ts";
import { noNode } from "#model/raft/ids.ts";
import type { ConcreteTimeoutStepFunction, StepFunctionCall } from "#model/raft/inputs.ts";
import type { NodeState } from "#model/raft/node.ts";
import { withOwn } from "#model/raft/update.ts";
import type { MemberPermutation } from "#model/reductions/relabel.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import type { AbstractProtocol } from "./abstract-protocol.ts";
import { obeysTermOrder, type BrokenAssumption } from "./assumptions.ts";
import { BoundCoverage, countEntries } from "./bound-coverage.ts";
import { ensureCounterpart } from "./counterpart.ts";
import type { Cuts } from "./cuts.ts";
import type { AbstractNodeInput } from "./member-transitions.ts";
import { chooseTimers, StepGenerator, type NamedCall } from "./step-generator.ts";

/** The generators below yield after this many steps, so that their caller can enforce limits. */
const stepsPerYield = 100;
/** Every kind of step is tried with each timer below this, which covers etcd's default timeout. */
const maxSweptTicks = 20;
/**
 * The amount by which `findNumberedOwnField` raises terms and indexes. A module is unlikely to add it
 * by coincidence.
 */
const trialOffset = 1009;

export class SimulationAudit {
  /** The number of steps that have been tested. */
  steps = 0;
  brokenAssumption: BrokenAssumption | null = null;
  /** The invariants that no state of a random execution has exercised. */
  unexercised: readonly ClusterInvariant[] = safetyProperties;
  /** Notices if a module changes a step only for logs beyond the bound. It is null without a module. */
  readonly boundCoverage: BoundCoverage | null;

  readonly #generator: StepGenerator;
  /** For a module, the last tested step of each kind (see `classifyStep`). */
  readonly #examples = new Map<string, NamedCall>();
  readonly #rotations: readonly MemberPermutation[];

  /** @param notableTerms - Terms at which the rules may behave specially, such as a module's constants. */
  constructor(
    readonly protocol: AbstractProtocol,
    readonly cuts: Cuts,
    notableTerms: readonly number[],
    private readonly random: Random,
  ) {
    const { members, module } = protocol.rules;
    this.boundCoverage = module === undefined ? null : new BoundCoverage(cuts.maxIndex);
    this.#generator = new StepGenerator(protocol, cuts, notableTerms, random);
    this.#rotations = members.map((_, i) => members.map((_, j) => (i + j) % members.length));
  }

  /** The step function for random executions. It takes a step, and tests it. */
  readonly testRealStep: ConcreteTimeoutStepFunction = (node, input, rules) => {
    const { protocol } = this;
    const [result, executed] = recordCoverage(() => protocol.step(node, input, rules));
    const call = { node, input, rules, result };

    // A proof counts only if it has run every line of a module. But the search never runs some steps,
    // such as those of a pre-candidate, and covers them only by their counterparts. So the lines of a
    // real step count too, if it is within the bound on logs. If it has no counterpart, the proof fails
    // anyway.
    if (countEntries(call) <= this.cuts.maxIndex)
      addCoverage(executed.statements, executed.differs);

    // Record the state before the step too, because no step need ever produce the value that `init`
    // gives.
    protocol.recordOwnValue(node);
    protocol.recordOwnValue(result.node);
    this.boundCoverage?.record(call, "real");
    this.#generator.learnFrom(call);

    // The counterpart of a later pre-vote includes this tick, so test the tick with the member under
    // each ID.
    const startsCampaign = input.kind === "tick" && result.node.role !== node.role;
    const renamings = startsCampaign ? this.#rotations : [this.random.pick(protocol.renamings)];
    for (const ids of renamings) this.#test({ call, ids });
    return result;
  };

  /** Notes the invariants that a state of a random execution exercises. */
  noteExercised(nodes: readonly NodeState[]): void {
    const localStates = nodes.map(observeNode);
    this.unexercised = this.unexercised.filter(
      ({ relevant }) => !relevant({ localStates, shared: unreadSharedState }),
    );
  }

  /**
   * Returns a field of a module's `own` that holds a term or an index, although its name does not say so. Such
   * a field reveals itself when a step is repeated with all terms and indexes raised: it rises with them.
   */
  findNumberedOwnField(): string | undefined {
    const fields = new Set([...termFieldNames, ...logIndexFieldNames]);
    const raise = <T>(value: T): T => mapNumericFields(value, fields, (n) => n && n + trialOffset);
    for (const { call } of this.#examples.values()) {
      const { node, input, rules, result } = call;
      if (isJsonEqual(node.own, result.node.own)) continue;
      const raised =
        this.protocol.runGeneratedStep(raise(node), raise(input), rules).node.own ?? {};
      // A field is a single value or an array, so we compare it element by element.
      const hasRisen = (value: unknown, raisedValue: unknown): boolean => {
        const raisedElements = [raisedValue].flat();
        return [value].flat().some((n, i) => raisedElements[i] === Number(n) + trialOffset);
      };
      const field = findKey(result.node.own ?? {}, (value, name) => hasRisen(value, raised[name]));
      if (field !== undefined) return field;
    }
    return undefined;
  }

  /**
   * Tests `count` random variations of the search's steps, and then every timer value and every value
   * of `own`.
   */
  *testGeneratedSteps(searched: readonly AbstractNodeInput[], count: number): Generator<void> {
    const generated = this.#generator.generate(searched);
    for (let i = 0; i < count && this.brokenAssumption === null; i += 1) {
      const step = generated.next().value;
      this.boundCoverage?.record(step.call, "generated");
      this.#test(step);
      if (i % stepsPerYield === 0) yield;
    }
    yield* this.#testTimers();
    yield* this.#testOwnValues(searched);
  }

  /**
   * Repeats each kind of step with each timer value. By chance, a rare kind such as a snapshot's report
   * would get too few.
   */
  *#testTimers(): Generator<void> {
    for (const example of [...this.#examples.values()]) {
      const longest = chooseTimers(example.call, ([, highest]) => highest);
      for (const electionElapsed of range(Math.min(longest.electionElapsed + 1, maxSweptTicks)))
        this.#testWithNode(example, { ...longest, electionElapsed });
      yield;
    }
  }

  /**
   * Repeats steps with every known value of a module's `own` state. Those steps may produce new values,
   * which are appended to `ownValues` and get their turn too. If that ends with few values, no step that
   * we know leads to another one.
   */
  *#testOwnValues(searched: readonly AbstractNodeInput[]): Generator<void> {
    const { protocol } = this;
    // The search omits some kinds of step, such as pre-votes, so we use the examples for those. A lease
    // seldom expires in a random execution, so each example is also tried with its timer at the highest
    // value.
    const examples = [...this.#examples.values()].flatMap(({ call, ids }) => [
      { call, ids },
      { call: { ...call, node: chooseTimers(call, ([, highest]) => highest) }, ids },
    ]);

    // Skip the first value. It is the initial one, with which the search has run every step.
    let tested = 1;
    while (tested < protocol.ownValues.length && !protocol.hasTooManyOwnValues) {
      const own = protocol.ownValues[tested]!;
      for (const example of examples) this.#testWithNode(example, withOwn(example.call.node, own));
      tested += 1;
      yield;
      // The search's steps are many, so we repeat them only once the examples lead to no further value.
      if (tested < protocol.ownValues.length) continue;

      for (const [i, { node, input }] of searched.entries()) {
        protocol.tryOwnValues(node, input, tested);
        if (i % stepsPerYield === 0) yield;
      }
    }
  }

  #testWithNode({ call, ids }: NamedCall, node: NodeState): void {
    const { input, rules } = call;
    const result = this.protocol.runGeneratedStep(node, input, rules);
    this.#test({ call: { node, input, rules, result }, ids });
  }

  #test(step: NamedCall): void {
    if (this.brokenAssumption !== null) return;
    const { call } = step;
    this.steps += 1;
    if (this.protocol.rules.module !== undefined) this.#examples.set(classifyStep(call), step);

    const name = runWithoutCoverage(() => this.#findBrokenAssumption(step));
    if (name !== null) this.brokenAssumption = { name, step: call };
  }

  #findBrokenAssumption({ call, ids }: NamedCall): BrokenAssumption["name"] | null {
    const { node, input, result } = call;
    const searched = { ...call, input: this.cuts.toSearchedInput(input) };
    if (!ensureCounterpart(this.protocol, searched, ids))
      return obeysTermOrder(node, result) ? "simulation" : "termOrder";

    // A generated candidate may win with a log that nobody would vote for, so its node need not keep to
    // the cuts. The counterpart of an election has the same node, and the search tests that if it can
    // occur. Only the messages may differ.
    const isElection = result.node.role === "leader" && node.role !== "leader";
    if (isElection && !this.cuts.areKeptBy({ ...call, result: { ...result, sent: [] } }))
      return null;
    return this.cuts.areKeptBy(call) ? null : "cuts";
  }
}

/**
 * Returns a key for the kind of a step: its input, roles and messages, but not its IDs, terms and
 * indexes.
 */
function classifyStep({ node, input, result }: StepFunctionCall): string {
  const messages = input.kind === "deliver" ? [input.message, ...result.sent] : result.sent;
  return JSON.stringify([
    [input.kind, node.role, node.lead === noNode, result.node.role],
    messages.map(({ type, reject, term }) => [type, reject, Math.sign(term - node.term)]),
    isJsonEqual(node.own, result.node.own),
  ]);
}
