/**
 * What the model needs of a *variant module*: a user's code that replaces the built-in `stepNode`.
 *
 * Rules are copied into traces, and sent to other threads and machines, so they name a module only by its
 * hash (`RaftRules.module`). Before a model is built, its caller resolves that hash, and attaches the code
 * to the rules with `attachModule`. The model itself looks nothing up.
 */

import { omit } from "es-toolkit";

import { classifyOwnField } from "#model/cluster/keys/numbered-fields.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type {
  OwnInput,
  TimeoutDraws,
  InputWithoutTimeoutDraws,
  RaftStepResult,
} from "#model/raft/inputs.ts";
import { isVoteRequestType, isMessageType } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { QuorumRule, RaftRules, VersionRules } from "#model/raft/rules.ts";
import { versionOf } from "./upgrades.ts";

/** One of the results that an input can have, depending on the random election timeouts. */
export interface TimeoutDrawOutcome {
  readonly step: RaftStepResult;
  readonly draws: TimeoutDraws;
  /** The probability of this outcome. The probabilities of all outcomes of an input sum to 1. */
  readonly probability: number;
}

export interface BranchOptions {
  /**
   * How timeouts are drawn. With "lazy", results that differ only in their timeout are merged into
   * one result with a range of timeouts.
   */
  readonly timeouts: "lazy" | "eager";
  /**
   * The scenario's initial term if the search normalizes terms and indexes, otherwise null. If it
   * is not null, each transition is checked against the assumptions of that reduction.
   */
  readonly normalizedFromTerm: number | null;
  /** Whether that search keeps apart the terms that the module may copy (see reductions/renumbering.ts). */
  readonly copiesTerms?: boolean;
}

/** What a module adds to Raft's messages and inputs. */
export interface OwnDeclarations<Input extends string = string> {
  /** The types that the module adds or extends, each with the fields that its `message.own` may have. */
  readonly messages?: Readonly<Record<string, readonly string[]>> | undefined;
  /**
   * Further kinds of input. A member may get one at any time, with any of its `values`, and about any
   * other member if it has a `peer`. If that is "down", it is also certain to keep coming while the
   * peer is down or partitioned.
   */
  readonly inputs?:
    | Readonly<
        Record<Input, { peer?: "any" | "down"; values?: readonly NonNullable<OwnInput["value"]>[] }>
      >
    | undefined;
}

/**
 * Adapts a scenario's members to a module (see checker/model-check/modules/loading/module-start.ts). Both functions throw if
 * they cannot build a state that the module would have.
 */
export interface ModuleStart {
  /** Gives a node its election timeout and its `own`. The `given` fields replace those that the module chooses. */
  readonly prepare: (node: NodeState, rules: RaftRules, given?: NodeState["own"]) => NodeState;
  /** Returns the state of a member that has just restarted, with its timer advanced by `advance` ticks. */
  readonly restart: (node: NodeState, advance: number, rules: RaftRules) => NodeState;
}

/** The functions through which the model runs a variant module. */
export interface VariantModuleTransitions extends OwnDeclarations {
  /** Returns every result of an input. For a tick, `input.fires` is ignored. */
  readonly branches: (
    node: NodeState,
    input: InputWithoutTimeoutDraws,
    rules: RaftRules,
    options: BranchOptions,
  ) => readonly TimeoutDrawOutcome[];
  /**
   * A mutant (a variant with a seeded bug) has none, because its bug takes effect only from the initial
   * state on.
   */
  readonly start?: ModuleStart | undefined;
  /** The initial value of `node.own`, which a node omits. */
  readonly own?: NodeState["own"];
  /** The fields of `own` that are written to disk. */
  readonly durable?: readonly string[] | undefined;
  /** The quorums that the module declares in place of majorities. */
  readonly quorum?: QuorumRule | undefined;
  /** The bounds that the module assumes for the named properties, in ticks (see timing.ts). */
  readonly timing?: { skew: number; delay?: number; properties: readonly string[] } | undefined;
  /** The rules of the two variants that it joins, if it is a rolling upgrade (see upgrades.ts). */
  readonly versions?: Readonly<Record<"old" | "new", VersionRules>>;
}

/**
 * The key of the attached code. A spread copies a symbol, so all rules that derive from a variant's have
 * the code too. JSON and messages between threads omit it, and so carry only the hash.
 */
const code = Symbol("module code");
type AttachedRules = VersionRules & { readonly [code]?: VariantModuleTransitions };

/** Returns a copy of the rules with the code of the module that they name. */
export const attachModule = <Rules extends VersionRules>(
  rules: Rules,
  module: VariantModuleTransitions,
): Rules => ({ ...rules, [code]: module });

/** Returns a copy of the rules that is only data. */
export const detachModule = (rules: AttachedRules): VersionRules => omit(rules, [code]);

/** Returns the attached module. Rules from which the hash has been removed are built-in ones again. */
export const findModule = (rules: AttachedRules): VariantModuleTransitions | undefined =>
  rules.module === undefined ? undefined : rules[code];

/** Tests whether the rules refer to a user's module, and not to a mutant. */
export const isUserModule = (rules: VersionRules): boolean =>
  findModule(rules)?.start !== undefined;

/** Returns the quorums that the module of `rules` declares, or undefined if majorities decide. */
export const findDeclaredQuorum = (rules: VersionRules): QuorumRule | undefined =>
  findModule(rules)?.quorum;

/** Tests whether a module has a field for an old term, or may have copied one in an earlier search. */
export function mayCopyTerms({ variant, copiesTerms = false }: ModelSetup): boolean {
  const { own = {}, messages = {} } = findModule(variant.rules) ?? {};
  const fields = [Object.keys(own), ...Object.values(messages)].flat();
  return copiesTerms || fields.some((name) => classifyOwnField(name) === "term");
}

/** Returns the rules as their module's step gets them. */
export function withDeclaredQuorum(rules: RaftRules): RaftRules {
  const quorum = findDeclaredQuorum(rules);
  return quorum === undefined ? rules : { ...rules, quorum };
}

/**
 * Returns the transitions of the module that `rules` refer to, or null for built-in rules.
 *
 * @throws If the module has not been attached.
 */
export function getVariantModuleTransitions(rules: VersionRules): VariantModuleTransitions | null {
  if (rules.module === undefined) return null;
  const transitions = findModule(rules);
  if (transitions === undefined) throw new Error(`variant module ${rules.module} is not attached`);
  return transitions;
}

/**
 * Tests whether a tick starts an election. Asking for votes or pre-votes is not enough, because a
 * module may repeat its requests while the election timer keeps running. A custom message counts as
 * such a request if a member that does not lead sends it as its timer starts again.
 */
export function startsElection(
  before: NodeState,
  { step: { node, sent } }: Pick<TimeoutDrawOutcome, "step">,
): boolean {
  const startsAgain =
    node.electionElapsed < before.electionElapsed ||
    node.role !== before.role ||
    node.term !== before.term;
  if (sent.some(({ type }) => isVoteRequestType(type)))
    return startsAgain || node.electionElapsed === 0;
  return startsAgain && before.role !== "leader" && sent.some(({ type }) => !isMessageType(type));
}

/**
 * Returns the probability that a tick starts an election. Returns 0 if every outcome starts one,
 * because the search then has no choice to explore.
 */
export function computeElectionStartProbability(
  node: NodeState,
  branches: readonly TimeoutDrawOutcome[],
): number {
  const starting = branches.filter((branch) => startsElection(node, branch));
  if (starting.length === branches.length) return 0;
  return starting.reduce((sum, { probability }) => sum + probability, 0);
}

/**
 * Filters the outcomes of a tick. If `fires` is true, returns the outcomes in which the election
 * timeout expires; otherwise, returns those in which it does not. Their probabilities are rescaled
 * to sum to 1. As in the built-in rules, `fires` is ignored unless both kinds of outcome are
 * possible.
 */
export function filterTickOutcomesByTimeoutExpiry(
  node: NodeState,
  branches: readonly TimeoutDrawOutcome[],
  fires: boolean,
): readonly TimeoutDrawOutcome[] {
  const expiry = computeElectionStartProbability(node, branches);
  if (expiry === 0) return branches;
  const total = fires ? expiry : 1 - expiry;
  return branches
    .filter((branch) => startsElection(node, branch) === fires)
    .map((branch) => ({ ...branch, probability: branch.probability / total }));
}

export const isRollout = (rules: VersionRules): boolean =>
  findModule(rules)?.versions !== undefined;

/**
 * Returns the rules of the variant that a member runs. Those of the rolling upgrade as a whole are the
 * new variant's.
 */
export const findVersionRules = (node: NodeState, rules: VersionRules): VersionRules =>
  findModule(rules)?.versions?.[versionOf(node)] ?? rules;

export const mayUpgrade = (node: NodeState, rules: VersionRules): boolean =>
  isRollout(rules) && versionOf(node) === "old";
