/**
 * Decides when a module's members learn that a peer is down or partitioned.
 *
 * A module declares such an input as in `inputs: { peerDown: { peer: "down" } }`. We call it a
 * _notice_. Like any input of a module, it may come by mistake, which is a fault (see own-inputs.ts).
 * But while it is true, it is not a fault, and it keeps coming, as from an eventually perfect failure
 * detector (Chandra and Toueg, 1996). So a variant in which followers sleep until their leader is
 * reported down can be live.
 *
 * Fairness. A notice is _due_ if it is true, would have an effect, and has not come since the member's
 * last tick. A tick counts as a fault while a notice is due, so the analyses of cycles, which assume
 * that faults stop, need no further rule. A member can always take what is due, each notice once, and
 * then tick without a fault. So no module can make liveness hold for lack of fair executions. A true
 * notice thus eventually comes before every tick, which is more often than some detectors report.
 *
 * Whether a notice is true depends on other members, and a transition sees only its own. So the
 * environment keeps the facts that decide it, and each transition says in its effect how it relates to
 * them.
 */

import { isEqual, sortBy } from "es-toolkit";

import { edgeLabelFlags } from "#model/cluster/edge-labels.ts";
import {
  detectorFactKey,
  stoppedClock,
  type ClusterEnvironment,
  type DetectorFact,
  type SharedEffect,
} from "#model/cluster/environment.ts";
import { isLinkUp, type Member } from "#model/cluster/member.ts";
import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import type { NodeId } from "#model/raft/ids.ts";
import type { GuardResult } from "#model/system/transition-system.ts";

/** A notice that would have an effect at a member. */
export interface Notice {
  readonly member: NodeId;
  /** Its position among the notices that the member can get. */
  readonly position: number;
  /** The member that it reports. */
  readonly peer: NodeId;
  /** Whether the link from the peer is cut at the member's own end. */
  readonly isCutHere: boolean;
}

/** What a member's step means to the failure detector. Most steps mean nothing to it. */
export interface DetectorEffect extends SharedEffect {
  readonly detection?:
    /** The member gets a true notice. */
    | { readonly kind: "notice"; readonly notice: Notice }
    /** The member ticks, although these notices may be due. */
    | { readonly kind: "tick"; readonly skipped: readonly Notice[] }
    /** The member's links change, and these are now cut. */
    | { readonly kind: "links"; readonly cuts: readonly DetectorFact[] };
}

/**
 * Applies a step's effect to the environment, including its facts. It refuses a notice that is not due.
 *
 * @param guard - Applies the rest of the effect.
 */
export function applyDetectorEffect(
  environment: ClusterEnvironment,
  effect: DetectorEffect,
  guard: ClusterTransitionSystem["guard"],
): GuardResult<ClusterEnvironment> {
  const { detection } = effect;
  if (detection?.kind === "notice" && !isDue(detection.notice, environment))
    return { shared: null, refusedBy: "detector" };

  const result = guard(environment, effect);
  if (result.shared === null) return result;

  const skipsDueNotice =
    detection?.kind === "tick" && detection.skipped.some((notice) => isDue(notice, environment));
  return {
    shared: withDetectorFacts(result.shared, updateFacts(environment.detector ?? [], effect)),
    edgeLabels: result.edgeLabels | (skipsDueNotice ? edgeLabelFlags.fault : 0),
    refusedBy: null,
  };
}

function isDue(notice: Notice, { clocks, detector = [] }: ClusterEnvironment): boolean {
  const { member, peer, isCutHere } = notice;
  const isFact = (fact: DetectorFact) => detector.some((each) => isEqual(each, fact));

  const isPeerDown = clocks[peer - 1] === stoppedClock;
  const isTrue = isPeerDown || isCutHere || isFact({ kind: "cut", member: peer, peer: member });
  return isTrue && !isFact(toTakenFact(notice));
}

function updateFacts(
  facts: readonly DetectorFact[],
  { processIndex, detection }: DetectorEffect,
): readonly DetectorFact[] {
  const forget = (kind: DetectorFact["kind"]) =>
    facts.filter((fact) => fact.kind !== kind || fact.member !== processIndex + 1);

  switch (detection?.kind) {
    case undefined:
      return facts;
    case "notice":
      return [...facts, toTakenFact(detection.notice)];
    case "tick":
      return forget("took");
    case "links":
      return [...forget("cut"), ...detection.cuts];
  }
}

const toTakenFact = ({ member, position }: Notice): DetectorFact => ({
  kind: "took",
  member,
  notice: position,
});

/** Lists the links on which a member's own messages are dropped at its end. */
export function listCuts(member: Member, members: readonly NodeId[]): DetectorFact[] {
  const { id } = member.node;
  return members
    .filter((peer) => peer !== id && !isLinkUp(member, id, peer))
    .map((peer) => ({ kind: "cut", member: id, peer }));
}

/**
 * Adds facts to an environment that has none. `applySharedEffect` returns such an environment, because it
 * copies only the fields that it knows. The facts are sorted, so that equal states get equal keys.
 */
export const withDetectorFacts = (
  environment: ClusterEnvironment,
  facts: readonly DetectorFact[],
): ClusterEnvironment =>
  facts.length === 0 ? environment : { ...environment, detector: sortBy(facts, [detectorFactKey]) };
