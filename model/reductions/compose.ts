/** Puts the reductions together: each is on where the regime asks for it and its argument covers it. */

import { createUnreducedCluster } from "../cluster/cluster.ts";
import { createFreeTimerNormalizer } from "../cluster/free-timers.ts";
import type { Member } from "../cluster/member.ts";
import type { SearchConfig } from "../cluster/config.ts";
import type { Scenario } from "../cluster/scenarios.ts";
import type { Cluster } from "../cluster/system.ts";
import type { Rules } from "../raft/rules.ts";
import { createDeadMessageFilter } from "./dead-messages.ts";
import { findAmpleTransition } from "./partial-order.ts";
import {
  prioritizeFirstDelivery,
  isLosslessFifo,
  deliversBeforeNextTick,
  withAmpleDeliveries,
  normalizeIdleTimer,
  clearIrrelevantTimer,
} from "./idle-members.ts";
import { createCanonicalizer } from "./canonical.ts";
import { mayTermsDiverge, selectReductions } from "./registry.ts";
import { createStableLeaderReduction } from "./stable-leader.ts";
import { computeSymmetryClasses } from "./symmetry.ts";

/** A cluster in which states that no question tells apart are one, as far as the regime asks for it. */
export function createReducedCluster(
  name: string,
  rules: Rules,
  scenario: Scenario,
  regime: SearchConfig,
): Cluster {
  const selected = selectReductions(rules, scenario, regime);
  const plain = createUnreducedCluster(
    name,
    rules,
    scenario,
    regime,
    selected.includes("partial order") ? findAmpleTransition : undefined,
  );
  const hasClients = plain.initial[0].shared.clients !== undefined;
  const { abstraction = "none" } = regime.reductions;
  const areTermsFar = mayTermsDiverge(rules, scenario);
  const settling = selected.includes("stable leader")
    ? createStableLeaderReduction(rules, regime, scenario.budgets)
    : null;
  const whole: Cluster = {
    ...plain,
    canonical: createCanonicalizer(rules.members.length, {
      numbers: selected.includes("term normalization"),
      classes: selected.includes("symmetry")
        ? computeSymmetryClasses(rules.members.length, scenario)
        : [],
      regime,
      settling,
      areTermsFar,
      rules,
      isDownForGood: selected.includes("down members"),
      hasClients,
    }),
    abstraction: settling === null ? "none" : abstraction,
  };
  if (regime.network.timers === "free")
    return withTimersFree(whole, scenario, regime, selected.includes("dead messages"));
  if (settling === null) return whole;
  return (abstraction === "safety" ? withMembersAtRest : withDeliveriesMade)(whole, regime);
}

function withTimersFree(
  whole: Cluster,
  scenario: Scenario,
  regime: SearchConfig,
  dropsMessages: boolean,
): Cluster {
  const normalizeTimers = createFreeTimerNormalizer(whole.bySlot);
  const dropDeadMessages = createDeadMessageFilter(whole, scenario, regime, normalizeTimers);
  const rested = (member: Member): Member => {
    if (!member.up) return member;
    const node = normalizeTimers(member.node);
    const normalized = node === member.node ? member : { ...member, node };
    return dropsMessages ? dropDeadMessages(normalized) : normalized;
  };
  const atRest = (_slot: number, member: Member): Member => rested(member);
  const [{ parts, shared }] = whole.initial;
  const initial = [{ parts: parts.map((part) => rested(part)), shared }] as const;
  return withRested({ ...whole, initial }, atRest);
}

/** A prompt network counts its messages, so there a delivery stays a step of its own. */
function withMembersAtRest(whole: Cluster, regime: SearchConfig): Cluster {
  const delivered = withAmpleDeliveries(whole.moves, whole.partName);
  const atRest = (slot: number, member: Member): Member =>
    normalizeIdleTimer(
      regime.network.delay === "sync" ? member : delivered(slot, member),
      whole.rules,
      regime,
    );
  const delivering: Cluster = {
    ...whole,
    moves: (slot, member) =>
      prioritizeFirstDelivery(whole.moves(slot, member), member, whole.rules),
  };
  return withRested(isLosslessFifo(regime) ? delivering : whole, atRest);
}

/** For progress: ample steps are taken at once, and a timer that a message will reset is cleared. */
function withDeliveriesMade(whole: Cluster, regime: SearchConfig): Cluster {
  const delivered = withAmpleDeliveries(whole.moves, whole.partName);
  return withRested(whole, (slot, member) => {
    const next = delivered(slot, member);
    return deliversBeforeNextTick(regime) ? clearIrrelevantTimer(next, whole.rules) : next;
  });
}

/** Applies `atRest` to each member that a step changes. */
function withRested(whole: Cluster, atRest: (slot: number, member: Member) => Member): Cluster {
  const rested =
    (slot: number) =>
    <Step extends { readonly part: Member }>(step: Step): Step => ({
      ...step,
      part: atRest(slot, step.part),
    });
  return {
    ...whole,
    unreduced: whole.unreduced ?? whole,
    moves: (slot, member) => {
      const found = whole.moves(slot, member);
      return { ...found, moves: found.moves.map(rested(slot)) };
    },
    receive: (slot, member, message) => {
      const found = whole.receive(slot, member, message);
      return { ...found, outcomes: found.outcomes.map(rested(slot)) };
    },
  };
}
