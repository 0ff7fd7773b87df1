/**
 * Joins two variants into one module, in which each member takes the steps of its own version. Each variant
 * sees only what it has declared, as a real program would:
 *
 *     an unknown type of message    it gets it. A release then only adopts a higher term
 *     an unknown field or input     it never sees it
 *     a message without its fields  it panics if it then throws
 *     an upgrade                    a field of `own` survives if both variants keep it on disk under one name
 */

import { intersection, mergeWith, omit, pick, pickBy, union } from "es-toolkit";

import {
  getVariantSteps,
  resolveModule,
  type LoadedModule,
} from "#checker/core/variant-steps/loaded-module.ts";
import { VariantModuleContractError } from "#checker/core/variant-steps/step-call.ts";
import { runWithoutCoverage } from "#checker/model-check/modules/coverage/coverage.ts";
import { createCheckedVariantTransitions } from "#checker/model-check/modules/step/audited-transitions.ts";
import { stepWithBoundedTimer } from "#checker/model-check/modules/step/base-step.ts";
import { OwnStateCodec } from "#checker/model-check/modules/step/own-state.ts";
import {
  multiplyWithinLimit,
  type TermAndIndexConstants,
} from "#checker/model-check/modules/step/source-constants.ts";
import { listDrawnNodes, mergeDrawnNodes } from "#model/cluster/timers/open-timeouts.ts";
import { declareUnsupported, listUnsupported } from "#model/cluster/variants/unsupported.ts";
import { versionField, versionOf, type Version } from "#model/cluster/variants/upgrades.ts";
import type { ModuleStart } from "#model/cluster/variants/variant-modules.ts";
import type { RaftVariant, Rollout } from "#model/cluster/variants/variants.ts";
import { memoizeByObject } from "#model/memoize.ts";
import {
  stepWithoutOutput,
  type ConcreteTimeoutStepFunction as Step,
  type InputWithChosenTimeouts as Input,
  type InputWithoutTimeoutDraws,
} from "#model/raft/inputs.ts";
import type { NodeState, VariantModuleState } from "#model/raft/node.ts";
import { quorumSize } from "#model/raft/quorum.ts";
import { listDifferingRules, type RaftRules, type VersionRules } from "#model/raft/rules.ts";
import { copyNode, copyWith } from "#model/raft/update.ts";
import { formatList } from "#traces/util/format.ts";
import { hashSourceTexts } from "./compile.ts";
import { createModuleStart } from "./module-start.ts";

type Module = LoadedModule & { readonly constants: TermAndIndexConstants };

/** Returns the hash that stands for a rollout in `rules.module`. */
export const hashRollout = ({
  from,
  to,
}: Record<keyof Rollout, Pick<RaftVariant, "rules">>): string =>
  hashSourceTexts([from, to].map(({ rules }) => JSON.stringify(Object.entries(rules).sort())));

/** Returns the rules of a rollout: those of its new variant, without the features that either variant lacks. */
export const joinRules = (
  rollout: Record<keyof Rollout, Pick<RaftVariant, "rules">>,
): VersionRules => ({
  ...rollout.to.rules,
  ...declareUnsupported([rollout.from, rollout.to].flatMap(({ rules }) => listUnsupported(rules))),
  module: hashRollout(rollout),
});

/** @param load - Returns the module of a variant, or null if it has built-in rules. */
export function joinVariants(
  name: string,
  { from, to }: Rollout,
  load: (variant: RaftVariant) => Module | null,
): Module {
  const ends = { old: new End("old", from, load(from), to), new: new End("new", to, load(to), to) };
  const modules = [ends.old.module, ends.new.module];
  // A node omits `own` if it has these values. Only an old member can, so they must be those that it declares.
  const own = { ...ends.new.declaredOwn, ...ends.old.declaredOwn, [versionField]: "old" };
  const codec = new OwnStateCodec({ extends: name, own });

  const unchecked = joinSteps(ends, "unchecked");
  const uncanonical = joinSteps(ends, "checked");
  const checked: Step = (node, input, rules) => {
    const result = uncanonical(node, input, rules);
    return codec.completeResult(node, result, result.drawn);
  };
  // A counterexample compares each member with the base of its own variant, and a release has none.
  const base = ends.old.steps.base || ends.new.steps.base ? joinSteps(ends, "base") : null;

  const constants = joinConstants(modules.flatMap((module) => module.constants ?? []));
  const branches = createCheckedVariantTransitions({
    file: name,
    step: checked,
    constants,
    isBuiltIn: (node, input) => ends[selectVersion(node, input)].module.steps === undefined,
  });
  const { restart } = createModuleStart({ extends: name, own }, branches);
  // Every member begins old, so the new variant's `init` never runs.
  const prepare: ModuleStart["prepare"] = (described, rules) => {
    const { module, declaredOwn, adaptRules, addVersion } = ends.old;
    const prepared = module.start?.prepare(described, adaptRules(rules)) ?? described;
    const nodes = listDrawnNodes(prepared, rules.electionTick).map((node) =>
      codec.canonicalize(copyNode(node, { own: addVersion(node.own ?? declaredOwn) })),
    );
    return mergeDrawnNodes(nodes, rules.electionTick, codec.initialOwn);
  };

  return {
    ...joinDeclarations(ends.old.module, ends.new.module),
    // Rules that come from another thread have lost their code.
    versions: { old: resolveModule(from.rules), new: resolveModule(to.rules) },
    own,
    steps: { checked, unchecked, base },
    branches,
    start: { prepare, restart },
    constants,
    design: {
      invariants: listSharedInvariants(ends),
      hasInit: ends.old.module.design?.hasInit ?? false,
      allowsStart: modules.some(({ design }) => design?.allowsStart)
        ? (setup) =>
            [ends.old, ends.new].every(
              ({ module, variant }) => module.design?.allowsStart?.({ ...setup, variant }) ?? true,
            )
        : undefined,
    },
  };
}

/** Lists the invariants that both variants promise. The new one's code checks them, so all need its fields. */
function listSharedInvariants({ old, new: next }: Record<Version, End>) {
  if (Object.keys(next.declaredOwn).some((field) => !(field in old.declaredOwn))) return [];
  const promised = old.module.design?.invariants.map(({ name }) => name) ?? [];
  return next.module.design?.invariants.filter(({ name }) => promised.includes(name)) ?? [];
}

type Form = "checked" | "unchecked" | "base";

/** Returns the version that takes a step. */
const selectVersion = (node: NodeState, input: InputWithoutTimeoutDraws): Version =>
  input.kind === "restart" && input.upgrades ? "new" : versionOf(node);

function joinSteps(ends: Record<Version, End>, form: Form): Step {
  const kept = intersection(ends.old.module.durable ?? [], ends.new.module.durable ?? []);
  return (node, input, rules) => {
    if (input.kind !== "restart" || !input.upgrades)
      return ends[versionOf(node)].step(form, node, input, rules);
    const own = pick({ ...ends.old.declaredOwn, ...node.own }, kept);
    const { upgrades, ...restart } = input;
    return ends.new.step(form, copyNode(node, { own }), restart, rules);
  };
}

/** One of the two variants. It converts between its own view of a step and that of the rollout. */
class End {
  /** It is empty for built-in rules. */
  readonly module: Partial<Module>;
  readonly declaredOwn: VariantModuleState;
  readonly steps: Record<"checked" | "unchecked", Step> & { base: Step | null };
  /** Gives the rules of the cluster, which are those of the new variant, the values of this one. */
  readonly adaptRules: (rules: RaftRules) => RaftRules;

  constructor(
    readonly version: Version,
    readonly variant: RaftVariant,
    module: Module | null,
    newVariant: RaftVariant,
  ) {
    this.module = module ?? {};
    this.declaredOwn = module?.own ?? {};
    const steps = getVariantSteps(variant);
    // To the model, every member runs a module, whose timer must not count forever.
    const builtIn = { checked: stepWithBoundedTimer, unchecked: stepWithBoundedTimer };
    this.steps = module ? steps : { ...builtIn, base: steps.base };

    const names = [
      ...listDifferingRules(variant.rules, newVariant.rules),
      "module" as const,
      "unsupported" as const,
    ];
    this.adaptRules = memoizeByObject((rules: RaftRules) =>
      resolveModule({ ...omit(rules, names), ...pick(variant.rules, names) }),
    );
  }

  readonly #toOwnView = memoizeByObject((own: VariantModuleState) => ({
    ...this.declaredOwn,
    ...pick(own, Object.keys(this.declaredOwn)),
  }));

  readonly addVersion = memoizeByObject((own: VariantModuleState) => ({
    ...own,
    [versionField]: this.version,
  }));

  step(form: Form, before: NodeState, given: Input, rules: RaftRules) {
    const input = this.#hideUnknown(given);
    const node = copyNode(before, { own: this.#toOwnView(before.own ?? this.declaredOwn) });
    const step = this.steps[form] ?? this.steps.unchecked;
    const run = () => (input ? step(node, input, this.adaptRules(rules)) : stepWithoutOutput(node));
    try {
      // Each module numbers its statements from 0, so those of the old one would count as the new one's.
      const result = this.version === "old" && this.module.steps ? runWithoutCoverage(run) : run();
      const own = this.addVersion(result.node.own ?? this.declaredOwn);
      return copyWith(result, { node: copyNode(result.node, { own }) });
    } catch (error) {
      const missing = this.#describeMissingFields(given);
      const hasThrown = error instanceof VariantModuleContractError && error.cause !== undefined;
      if (!hasThrown || missing === null) throw error;
      return { ...stepWithoutOutput(before), panic: missing };
    }
  }

  /** Returns an input as this variant sees it, or null if it does not have that kind. */
  #hideUnknown(input: Input): Input | null {
    if (input.kind === "input") return this.module.inputs?.[input.name] ? input : null;
    if (input.kind !== "deliver" || input.message.own === undefined) return input;
    const { own, ...plain } = input.message;
    const known = pick(own, this.module.messages?.[plain.type] ?? []);
    return { ...input, message: Object.keys(known).length > 0 ? { ...plain, own: known } : plain };
  }

  #describeMissingFields(input: Input): string | null {
    if (input.kind !== "deliver") return null;
    const { type, own = {} } = input.message;
    const missing = this.module.messages?.[type]?.filter((field) => !(field in own)) ?? [];
    return missing.length === 0 ? null : `${type} lacks ${formatList(missing)}`;
  }
}

function joinDeclarations(old: Partial<Module>, next: Partial<Module>): Partial<Module> {
  const timings = [old.timing, next.timing].flatMap((timing) => timing ?? []);
  const delays = timings.flatMap(({ delay }) => delay ?? []);
  const joined: Partial<Module> = {
    durable: [...union(old.durable ?? [], next.durable ?? []), versionField],
    messages:
      (old.messages ?? next.messages) &&
      mergeWith(
        { ...old.messages },
        next.messages ?? {},
        (a: readonly string[] = [], b: readonly string[] = []) => union(a, b),
      ),
    inputs: (old.inputs ?? next.inputs) && { ...old.inputs, ...next.inputs },
    // Each member counts with its own quorums. Progress is required only while those of both variants run.
    quorum:
      (old.quorum ?? next.quorum) &&
      ((query) =>
        [old, next].every(
          ({ quorum }) => quorum?.(query) ?? query.ids.length >= quorumSize(query.voters.length),
        )),
    // Reads are promised only within the bounds of both.
    timing: timings[0] && {
      ...timings[0],
      skew: Math.min(...timings.map(({ skew }) => skew)),
      ...(delays.length > 0 && { delay: Math.min(...delays) }),
    },
  };
  return pickBy(joined, Boolean);
}

function joinConstants(all: readonly TermAndIndexConstants[]): TermAndIndexConstants {
  const periods = all.flatMap(({ period }) => period ?? []);
  return {
    terms: all.flatMap(({ terms }) => terms),
    indexes: all.flatMap(({ indexes }) => indexes),
    period: periods.length === 0 ? null : multiplyWithinLimit(periods),
  };
}
