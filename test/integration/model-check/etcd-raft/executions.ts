/**
 * Lists the steps of the model that a library is to repeat, either from a saved trace or at random.
 *
 * Only what a member does is listed. A partition, a pause or a lost message shows in the deliveries that
 * follow, and in nothing else.
 */

import { pick } from "es-toolkit";

import { withoutStateSpaceReductions } from "#checker/core/exhaustive/reductions.ts";
import { noPanicInvariant } from "#checker/core/properties/invariants.ts";
import { listDifferences } from "#checker/core/variant-steps/compare-steps.ts";
import { findStepCall } from "#checker/core/variant-steps/recover-call.ts";
import { Random } from "#checker/core/random.ts";
import {
  pickOperationCount,
  runRandomOperations,
} from "#checker/model-check/methods/sampling/nemesis/moves.ts";
import { ModelNemesis } from "#checker/model-check/methods/sampling/nemesis/nemesis.ts";
import { ScheduleRunner } from "#checker/model-check/methods/sampling/runner.ts";
import { drawStart } from "#checker/model-check/methods/sampling/starts.ts";
import { listRunSteps } from "#checker/model-check/methods/sampling/trace.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { loadVariantSteps } from "#checker/model-check/modules/loading/load.ts";
import type { ClusterAction, MemberAction } from "#model/cluster/actions.ts";
import { toRaftInput } from "#model/cluster/apply-action.ts";
import type { Member } from "#model/cluster/member.ts";
import type { ClusterStep, Path } from "#model/cluster/path.ts";
import { resolveMemberRules } from "#model/cluster/scenarios/scenarios.ts";
import { resolveSetupRules, type ModelSetup } from "#model/cluster/setup.ts";
import { modelsDuplicatedReads } from "#model/cluster/variants/borrowed-rules.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import { mayLoseWrites } from "#model/raft/disk.ts";
import type { LogIndex, NodeId } from "#model/raft/ids.ts";
import type {
  InputWithChosenTimeouts,
  StepFunctionCall,
  RaftStepResult,
} from "#model/raft/inputs.ts";
import { isMessageType } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import type { EtcdDriverResult } from "./connection.ts";

export interface Execution {
  readonly setup: ModelSetup;
  readonly members: readonly Member[];
  readonly steps: readonly MemberStep[];
}

export interface MemberStep {
  readonly kind: ClusterAction["kind"];
  readonly member: NodeId;
  /** Where a compaction ends, unless that is the applied entry. */
  readonly index?: LogIndex;
  /** What the model's Raft does in this step. An action such as a crash has no such part. */
  readonly raft?: RaftStep;
}

export interface RaftStep {
  readonly before: NodeState;
  readonly input: InputWithChosenTimeouts;
  readonly after: Outcome;
  /** Whether the step of a module differs from that of the release which it extends. */
  readonly departsFromBase: boolean;
}

/** What a step leaves behind. A member that is not `up` has panicked, or has applied its own removal. */
export type Outcome = Pick<RaftStepResult, "node" | "sent" | "readStates" | "panic"> &
  Pick<Member, "up"> &
  Pick<EtcdDriverResult, "isObjection">;

/**
 * Lists the steps of a path, such as that of a replayed trace, one for each of its own.
 *
 * @throws UsageError if the path needs something that no library can be given.
 */
export function readExecution(setup: ModelSetup, path: Path): Execution {
  const steps = path.steps.map((step): MemberStep => {
    const { kind, member } = step.action;
    return "draws" in step.action
      ? { kind, member, raft: toRaftStep(step, setup) }
      : toServerStep(step.action);
  });
  return assertRepeatable({ setup, members: path.initial.localStates, steps });
}

const toServerStep = (action: Omit<MemberStep, "raft">): MemberStep =>
  pick(action, ["kind", "member", "index"]);

function toRaftStep(step: ClusterStep, setup: ModelSetup): RaftStep {
  const { action, sent, readStates } = step;
  const position = action.member - 1;
  const before = step.before.localStates[position]!.node;
  const { node, up, panic } = step.after.localStates[position]!;

  const rules = resolveMemberRules(resolveSetupRules(setup), setup.scenario)[position]!;
  const { checked } = loadVariantSteps(setup.variant);
  const call = rules.module === undefined ? undefined : findStepCall(step, rules, checked).call;
  return {
    before,
    input: toInput(action, before),
    after: { node, up, panic, sent, ...(readStates && { readStates }) },
    departsFromBase: call !== undefined && departsFromBase(call, setup.variant),
  };
}

/** Without draws, the library takes the shortest timeout, which is where an open one begins. */
function toInput(action: ClusterAction, node: NodeState): InputWithChosenTimeouts {
  const draws = "draws" in action && action.draws !== "open" ? action.draws : [];
  if (action.kind === "tick" || action.kind === "advance")
    return { kind: "tick", fires: action.fires, draws };
  return { ...toRaftInput(action as MemberAction, node)!, draws };
}

function departsFromBase({ node, input, rules, result }: StepFunctionCall, variant: RaftVariant) {
  const { base } = loadVariantSteps(variant);
  return base !== null && listDifferences(result, base(node, input, rules)).length > 0;
}

/**
 * Yields executions without end. They are those of a check's random search, but also run into etcd's known bugs.
 *
 * @throws UsageError if the variant needs something that no library can be given.
 */
export function* drawExecutions(variant: RaftVariant, seed: number): Generator<Execution, never> {
  if (mayLoseWrites(variant.rules)) decline(powerLossReason);
  const model = buildModel(variant, { scenario: "bootstrap", delay: "async", order: "any" });
  const setup = { ...model, searchConfig: withoutStateSpaceReductions(model.searchConfig) };
  const { checked } = loadVariantSteps(variant);
  const sampling = { setup, seed, effort: 1, electionTicks: [2, 3, 5], sizes: [2, 3, 3, 3, 4, 5] };
  // Without membership changes, a duplicated read is the only known bug that a search can avoid.
  const meetsKnownBugs = modelsDuplicatedReads(variant);
  const random = new Random(seed);

  for (let count = 1; ; count += 1) {
    const start = drawStart({ ...sampling, meetsKnownBugs }, random, count % 3 === 0);
    // A runner takes a step that panics only if that violates one of its properties.
    const runner = new ScheduleRunner(start, checked, [noPanicInvariant]);
    const execution = runRandomOperations(
      new ModelNemesis(runner, random),
      pickOperationCount(random),
    ).at(-1)!;
    const steps = listRunSteps({ runner, execution, down: [] }, checked).map(
      ({ action, call }): MemberStep => {
        if (call === undefined) return toServerStep(action);
        const { kind, member } = action;
        const { node: before, input, result } = call;
        const after = { ...result, up: result.panic === null };
        const departs = variant.rules.module !== undefined && departsFromBase(call, variant);
        return { kind, member, raft: { before, input, after, departsFromBase: departs } };
      },
    );
    const members = runner.initial.members;
    yield assertRepeatable({ setup: start.setup, members, steps });
  }
}

const powerLossReason =
  "it is the server, and not the library, that decides what a power loss destroys";

function assertRepeatable(execution: Execution): Execution {
  const { setup, members, steps } = execution;
  for (const { kind, raft } of steps) {
    if (kind === "stallDisk" || kind === "losePower") decline(powerLossReason);
    if (raft?.input.kind === "input") decline(`"${raft.input.name}" is an input of the module`);
    const own = raft?.after.sent.find(({ type }) => !isMessageType(type));
    if (own !== undefined) decline(`${own.type} is a message of the module`);
  }

  // The driver settles an open timeout as the trace needs, so any library would seem to have that range.
  const rules = resolveMemberRules(resolveSetupRules(setup), setup.scenario);
  const nodes = [...members, ...steps.flatMap(({ raft }) => raft?.after ?? [])];
  for (const { node } of nodes) {
    const isShorter = node.timeoutOpen && node.timeout < rules[node.id - 1]!.electionTick;
    if (isShorter || node.maxTimeout !== undefined || node.undrawn !== undefined)
      decline("the module changes the range of its election timeouts");
  }
  return execution;
}

export function decline(reason: string): never {
  throw new UsageError(`no library can repeat this execution: ${reason}.`);
}
