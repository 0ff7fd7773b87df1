/**
 * Adds to a cluster the inputs that its variant module declares. For example, with
 *
 *     inputs: { promote: {}, peerDown: { peer: "down" } }
 *
 * any member may get `promote`, or `peerDown` about any other member, at any time. Each of those spends
 * the budget `inputs` and counts as a fault, so liveness never relies on it.
 *
 * `peerDown` is also a _notice_: it reports that a peer is down or partitioned. A notice that is true
 * gets a second transition, which is not a fault. failure-detector.ts decides when that is enabled.
 */

import { isEqual } from "es-toolkit";

import { isResponsive } from "#model/cluster/apply-action.ts";
import {
  applyDetectorEffect,
  listCuts,
  withDetectorFacts,
  type DetectorEffect,
  type Notice,
} from "#model/cluster/faults/failure-detector.ts";
import { nodeStateKey } from "#model/cluster/keys/state-keys.ts";
import { extendEffect, type ModelMemberTransition } from "#model/cluster/member-transition.ts";
import { isLinkUp, type Member } from "#model/cluster/member.ts";
import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import { enable, type TransitionContext } from "#model/cluster/transition-context.ts";
import { expandAction } from "#model/cluster/transitions.ts";
import { findModule } from "#model/cluster/variants/variant-modules.ts";
import type { NodeId } from "#model/raft/ids.ts";
import type { OwnInput } from "#model/raft/inputs.ts";
import type { RaftRules, VersionRules } from "#model/raft/rules.ts";

/** Returns the cluster with the inputs of its module. `cluster` must not have reductions yet. */
export function withOwnInputs(
  cluster: ClusterTransitionSystem,
  context: TransitionContext,
): ClusterTransitionSystem {
  const { rules } = cluster;
  const hasNotices = declaresNotices(rules);
  const [{ localStates, shared }] = cluster.initial;
  const cuts = hasNotices ? localStates.flatMap((member) => listCuts(member, rules.members)) : [];

  return {
    ...cluster,
    initial: [{ localStates, shared: withDetectorFacts(shared, cuts) }],
    transitions(processIndex, member) {
      const enabled = cluster.transitions(processIndex, member);
      const faults = listFaultyInputs(member, rules, context);
      const notices = listEffectiveNotices(member, rules, context);
      const builtIn = hasNotices
        ? enabled.transitions.map((step) => reportToDetector(step, member, notices, rules))
        : enabled.transitions;
      return {
        ...enabled,
        transitions: [...builtIn, ...faults, ...notices.flatMap(({ steps }) => steps)],
      };
    },
    guard: (environment, effect) => applyDetectorEffect(environment, effect, cluster.guard),
  };
}

export const declaresNotices = (rules: VersionRules): boolean =>
  Object.values(findModule(rules)?.inputs ?? {}).some(({ peer }) => peer === "down");

/** Lists the inputs that a member can get, with each peer and value, or only the notices among them. */
export function listOwnInputs(rules: RaftRules, member: NodeId, only?: "notices"): OwnInput[] {
  const declared = Object.entries(findModule(rules)?.inputs ?? {});
  const others = rules.members.filter((id) => id !== member);

  return declared.flatMap(([name, { peer, values }]) => {
    if (only === "notices" && peer !== "down") return [];
    const inputs: OwnInput[] = peer ? others.map((id) => ({ name, peer: id })) : [{ name }];
    if (values === undefined) return inputs;
    return inputs.flatMap((input) => values.map((value) => ({ ...input, value })));
  });
}

/** Lists the steps in which a member gets an input at an arbitrary time, which counts as a fault. */
function listFaultyInputs(
  member: Member,
  rules: RaftRules,
  context: TransitionContext,
): ModelMemberTransition[] {
  if (!isResponsive(member) || !context.hasBudget("inputs")) return [];

  const { id } = member.node;
  return listOwnInputs(rules, id).flatMap((input) =>
    expandAction(member, enable({ kind: "input", member: id, ...input }, "inputs"), context),
  );
}

/** A notice, and the steps in which its member gets it as a true one. */
interface NoticeWithSteps {
  readonly notice: Notice;
  readonly steps: readonly ModelMemberTransition[];
}

/** Lists the notices that would have an effect at a member, whether or not they are true. */
function listEffectiveNotices(
  member: Member,
  rules: RaftRules,
  context: TransitionContext,
): NoticeWithSteps[] {
  if (!isResponsive(member)) return [];

  const { id } = member.node;
  return listOwnInputs(rules, id, "notices").flatMap((input, position) => {
    const steps = expandAction(member, enable({ kind: "notice", member: id, ...input }), context);
    if (!steps.some((step) => hasEffect(step, member))) return [];

    const peer = input.peer!;
    const notice = { member: id, position, peer, isCutHere: !isLinkUp(member, peer, id) };
    const detection = { kind: "notice", notice } as const;
    return {
      notice,
      steps: steps.map((step) => extendEffect<DetectorEffect>(step, { detection })),
    };
  });
}

const hasEffect = ({ localState, sent, readStates }: ModelMemberTransition, before: Member) =>
  !localState.up ||
  nodeStateKey(localState.node) !== nodeStateKey(before.node) ||
  sent.length > 0 ||
  readStates !== undefined;

/** Tells the failure detector of a built-in step that is a tick, or that cuts or heals a link. */
function reportToDetector(
  step: ModelMemberTransition,
  before: Member,
  notices: readonly NoticeWithSteps[],
  { members }: RaftRules,
): ModelMemberTransition {
  if (step.kind === "tick") {
    const skipped = notices.map(({ notice }) => notice);
    return extendEffect<DetectorEffect>(step, { detection: { kind: "tick", skipped } });
  }

  const cuts = listCuts(step.localState, members);
  if (isEqual(cuts, listCuts(before, members))) return step;
  return extendEffect<DetectorEffect>(step, { detection: { kind: "links", cuts } });
}
