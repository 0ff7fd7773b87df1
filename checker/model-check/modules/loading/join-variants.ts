/**
 * Joins an old and a new variant into one module, so that a rolling upgrade can be checked like any
 * other variant. Each member stores its version in its custom state (`own`), and takes the steps of
 * that version. A restart may upgrade it.
 *
 * Like a real program, each version sees only what it has declared:
 *
 * - A message of an unknown type is delivered. A built-in release then only adopts its term, if
 *   higher.
 * - An unknown message field or input is hidden from it.
 * - If a message lacks a field that it expects, and its code throws, the member panics.
 * - A field of `own` survives an upgrade only if both versions declare it durable under the same
 *   name.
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

/** Returns the hash that identifies a rolling upgrade in `rules.module`. */
export const hashRollout = ({
  from,
  to,
}: Record<keyof Rollout, Pick<RaftVariant, "rules">>): string =>
  hashSourceTexts([from, to].map(({ rules }) => JSON.stringify(Object.entries(rules).sort())));

/**
 * Returns the rules of a rolling upgrade: those of the new variant, without the features that
 * either variant lacks.
 */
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
  const adapters = {
    old: new VersionAdapter("old", from, load(from), to),
    new: new VersionAdapter("new", to, load(to), to),
  };
  const modules = [adapters.old.module, adapters.new.module];
  // These become the declared `own`, which a node omits to keep its state small. Only an old member
  // can match them, so the old variant's values take precedence.
  const own = { ...adapters.new.declaredOwn, ...adapters.old.declaredOwn, [versionField]: "old" };
  const codec = new OwnStateCodec({ extends: name, own });

  const unchecked = joinSteps(adapters, "unchecked");
  const joinedChecked = joinSteps(adapters, "checked");
  const checked: Step = (node, input, rules) => {
    const result = joinedChecked(node, input, rules);
    return codec.completeResult(node, result, result.drawn);
  };
  // A counterexample compares each member with the base of its own variant. A built-in release has
  // no base.
  const base =
    adapters.old.steps.base || adapters.new.steps.base ? joinSteps(adapters, "base") : null;

  const constants = joinConstants(modules.flatMap((module) => module.constants ?? []));
  const branches = createCheckedVariantTransitions({
    file: name,
    step: checked,
    constants,
    isBuiltIn: (node, input) => adapters[selectVersion(node, input)].module.steps === undefined,
  });
  const { restart } = createModuleStart({ extends: name, own }, branches);
  // Every member begins with the old version, so the new variant's `init` never runs.
  const prepare: ModuleStart["prepare"] = (described, rules) => {
    const { module, declaredOwn, adaptRules, addVersion } = adapters.old;
    const prepared = module.start?.prepare(described, adaptRules(rules)) ?? described;
    const nodes = listDrawnNodes(prepared, rules.electionTick).map((node) =>
      codec.canonicalize(copyNode(node, { own: addVersion(node.own ?? declaredOwn) })),
    );
    return mergeDrawnNodes(nodes, rules.electionTick, codec.initialOwn);
  };

  return {
    ...joinDeclarations(adapters.old.module, adapters.new.module),
    // Rules that were sent from another thread are plain data, so attach their modules' code again.
    versions: { old: resolveModule(from.rules), new: resolveModule(to.rules) },
    own,
    steps: { checked, unchecked, base },
    branches,
    start: { prepare, restart },
    constants,
    design: {
      invariants: listSharedInvariants(adapters),
      hasInit: adapters.old.module.design?.hasInit ?? false,
      allowsStart: modules.some(({ design }) => design?.allowsStart)
        ? (setup) =>
            [adapters.old, adapters.new].every(
              ({ module, variant }) => module.design?.allowsStart?.({ ...setup, variant }) ?? true,
            )
        : undefined,
    },
  };
}

/**
 * Lists the invariants that both variants declare. The new variant's code checks them, and may read
 * its custom state on any member. So there are none if the old variant lacks one of those fields.
 */
function listSharedInvariants({ old, new: newer }: Record<Version, VersionAdapter>) {
  if (Object.keys(newer.declaredOwn).some((field) => !(field in old.declaredOwn))) return [];
  const oldNames = old.module.design?.invariants.map(({ name }) => name) ?? [];
  return newer.module.design?.invariants.filter(({ name }) => oldNames.includes(name)) ?? [];
}

type StepForm = "checked" | "unchecked" | "base";

/** Returns the version that takes a step. */
const selectVersion = (node: NodeState, input: InputWithoutTimeoutDraws): Version =>
  input.kind === "restart" && input.upgrades ? "new" : versionOf(node);

/**
 * Returns a step that dispatches to the member's version, or to the new version if the input is an
 * upgrade.
 */
function joinSteps(adapters: Record<Version, VersionAdapter>, form: StepForm): Step {
  const survivingFields = intersection(
    adapters.old.module.durable ?? [],
    adapters.new.module.durable ?? [],
  );
  return (node, input, rules) => {
    if (input.kind !== "restart" || !input.upgrades)
      return adapters[versionOf(node)].step(form, node, input, rules);
    const own = pick({ ...adapters.old.declaredOwn, ...node.own }, survivingFields);
    const { upgrades, ...restart } = input;
    return adapters.new.step(form, copyNode(node, { own }), restart, rules);
  };
}

/**
 * Runs one of the two variants. It translates the node, the input and the rules of the
 * mixed-version cluster into what that variant expects, and translates the result back.
 */
class VersionAdapter {
  /** The variant's module, or an empty object for a built-in variant. */
  readonly module: Partial<Module>;
  readonly declaredOwn: VariantModuleState;
  readonly steps: Record<"checked" | "unchecked", Step> & { base: Step | null };
  /**
   * Converts the rules of the cluster, which are those of the new variant, to those of this
   * variant.
   */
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
    // The model treats every member as running a module, and a module's election timer must be
    // bounded (see base-step.ts).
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

  step(form: StepForm, before: NodeState, given: Input, rules: RaftRules) {
    const input = this.#hideUnknown(given);
    const node = copyNode(before, { own: this.#toOwnView(before.own ?? this.declaredOwn) });
    const step = this.steps[form] ?? this.steps.unchecked;
    const run = () => (input ? step(node, input, this.adaptRules(rules)) : stepWithoutOutput(node));
    try {
      // Each module numbers its statements from 0, so coverage of the old one would be credited to
      // the new one.
      const result = this.version === "old" && this.module.steps ? runWithoutCoverage(run) : run();
      const own = this.addVersion(result.node.own ?? this.declaredOwn);
      return copyWith(result, { node: copyNode(result.node, { own }) });
    } catch (error) {
      // A module that throws because its peer omitted a field would crash in production, so report
      // a panic.
      const missing = this.#describeMissingFields(given);
      const hasThrown = error instanceof VariantModuleContractError && error.cause !== undefined;
      if (!hasThrown || missing === null) throw error;
      return { ...stepWithoutOutput(before), panic: missing };
    }
  }

  /**
   * Removes the message fields that this variant has not declared. Returns null for a custom input
   * that it lacks.
   */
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

/** Merges the declarations of the two variants into those of the joined module. */
function joinDeclarations(old: Partial<Module>, newer: Partial<Module>): Partial<Module> {
  const timings = [old.timing, newer.timing].flatMap((timing) => timing ?? []);
  const delays = timings.flatMap(({ delay }) => delay ?? []);
  const joined: Partial<Module> = {
    durable: [...union(old.durable ?? [], newer.durable ?? []), versionField],
    messages:
      (old.messages ?? newer.messages) &&
      mergeWith(
        { ...old.messages },
        newer.messages ?? {},
        (a: readonly string[] = [], b: readonly string[] = []) => union(a, b),
      ),
    inputs: (old.inputs ?? newer.inputs) && { ...old.inputs, ...newer.inputs },
    // Each member's steps use its own quorums. This function only says when progress is required:
    // while the quorums of both variants are running.
    quorum:
      (old.quorum ?? newer.quorum) &&
      ((query) =>
        [old, newer].every(
          ({ quorum }) => quorum?.(query) ?? query.ids.length >= quorumSize(query.voters.length),
        )),
    // Reads are guaranteed only if the assumptions of both variants hold, so take the tighter
    // bounds.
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
