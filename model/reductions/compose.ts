/** Puts the reductions together: each is on where the regime asks for it and its argument covers it. */

import { overrideConfig } from "../cluster/config.ts";
import { wholeCluster } from "../cluster/cluster.ts";
import { withFreeTimers } from "../cluster/free-timers.ts";
import type { LastingAnswers } from "../cluster/free-timers.ts";
import type { Member } from "../cluster/member.ts";
import type { Regime } from "../cluster/config.ts";
import { changesOf, rulesBySlot } from "../cluster/scenarios.ts";
import type { Scenario } from "../cluster/scenarios.ts";
import type { Cluster } from "../cluster/system.ts";
import type { Rules } from "../raft/rules.ts";
import { ampleOf } from "./partial-order.ts";
import {
  deliveringFirst,
  isOrderly,
  isPunctual,
  withAmpleDeliveries,
  withIdleTimer,
  withoutDeadTimer,
} from "./idle-members.ts";
import { canonicalForm } from "./canonical.ts";
import { covers } from "./applicability.ts";
import type { Reduction } from "./applicability.ts";
import { withLossesKnown } from "./losses.ts";
import { settlingOf } from "./stable-leader.ts";
import { classesOf } from "./symmetry.ts";

/** A cluster in which states that no question tells apart are one, as far as the regime asks for it. */
export function cluster(name: string, rules: Rules, scenario: Scenario, regime: Regime): Cluster {
  const withLoss = (left: number): Cluster =>
    clusterIn(name, rules, scenario, overrideConfig(regime, { loss: left }), regime.network.loss);
  const whole = withLoss(regime.network.loss);
  const { abstraction = "none" } = regime.reductions;
  const { loss } = regime.network;
  if (abstraction === "none" || loss === 0) return whole;
  const byLeft = [...Array.from({ length: loss }, (_, left) => withLoss(left)), whole];
  const isReduced = byLeft.some((one) => one.abstraction === abstraction);
  if (!isReduced) return whole;
  return { ...withLossesKnown(byLeft, whole), unreduced: whole.unreduced ?? whole, abstraction };
}

/** `lossMax`: how many messages might be lost from the start; `regime.network.loss`: how many are left. */
function clusterIn(
  name: string,
  rules: Rules,
  scenario: Scenario,
  regime: Regime,
  lossMax: number,
): Cluster {
  const bySlot = rulesBySlot(rules, scenario);
  const isCovered = (reduction: Reduction): boolean => covers(reduction, bySlot, scenario, regime);
  const mayDeliverFirst = regime.reductions.por && isCovered("ample");
  const plain = wholeCluster(name, rules, scenario, regime, mayDeliverFirst ? ampleOf : undefined);
  const hasClients = plain.initial[0].shared.clients !== undefined;
  const hasChanges = changesOf(scenario, rules).length > 0;
  const { abstraction = "none" } = regime.reductions;
  const areTermsFar = hasBreakages(scenario) || hasChanges || mayFallBehind(rules, scenario);
  const mayForget =
    (abstraction === "progress" || abstraction === "safety") && !areTermsFar && isCovered("timers");
  const settling = mayForget ? settlingOf(rules, regime, scenario.budgets, lossMax) : null;
  const whole: Cluster = {
    ...plain,
    canonical: canonicalForm(rules.members.length, {
      numbers: regime.reductions.termNormalization && isCovered("numbers"),
      classes:
        regime.reductions.symmetry === true && isCovered("names")
          ? classesOf(rules.members.length, scenario)
          : [],
      regime,
      settling,
      areTermsFar,
      rules,
      isDownForGood: !hasChanges && staysDown(scenario),
      hasClients,
    }),
    abstraction: settling === null ? "none" : abstraction,
  };
  if (regime.network.timers === "free")
    return withTimersFree(whole, lastingAnswers(rules, scenario, regime));
  if (settling === null) return whole;
  return (abstraction === "safety" ? withMembersAtRest : withDeliveriesMade)(whole, regime);
}

const hasBreakages = ({ broken, flappingLinks, pauseTicks, memberOverrides }: Scenario): boolean =>
  [broken, flappingLinks, pauseTicks, memberOverrides].some((given) => given !== undefined);

/** Can a member fall behind the others' terms without end, because it is down or nobody tells it? */
const mayFallBehind = (
  { answersOldLeader }: Rules,
  { cluster: members = [], budgets }: Scenario,
): boolean =>
  answersOldLeader === "never" ||
  budgets.crashes > budgets.restarts ||
  members.some(({ condition }) => condition === "down" || condition === "isolated");

const staysDown = ({ budgets }: Scenario): boolean =>
  budgets.crashes === 0 && budgets.restarts === 0;

/** Which answers to a leader may still count later, though they change nothing now (free-timers.ts)? */
function lastingAnswers(
  rules: Rules,
  { budgets, steps }: Scenario,
  { network: { dup } }: Regime,
): LastingAnswers {
  if (budgets.proposals > 0 || dup > 0 || steps !== undefined) return "all";
  return rules.repeatedRead === "sameId" ? "ofReads" : "none";
}

function withTimersFree(whole: Cluster, lasting: LastingAnswers): Cluster {
  const rested = withFreeTimers(whole.rules, whole.steps, lasting);
  const atRest = (_slot: number, member: Member): Member => rested(member);
  const [{ parts, shared }] = whole.initial;
  const initial = [{ parts: parts.map((part) => rested(part)), shared }] as const;
  return withRested({ ...whole, initial }, atRest);
}

/** A prompt network counts its messages, so there a delivery stays a step of its own. */
function withMembersAtRest(whole: Cluster, regime: Regime): Cluster {
  const delivered = withAmpleDeliveries(whole.moves, whole.partName);
  const atRest = (slot: number, member: Member): Member =>
    withIdleTimer(
      regime.network.delay === "sync" ? member : delivered(slot, member),
      whole.rules,
      regime,
    );
  const delivering: Cluster = {
    ...whole,
    moves: (slot, member) => deliveringFirst(whole.moves(slot, member), member, whole.rules),
  };
  return withRested(isOrderly(regime) ? delivering : whole, atRest);
}

/** For progress: ample steps are taken at once, and a timer that a message will reset is cleared. */
function withDeliveriesMade(whole: Cluster, regime: Regime): Cluster {
  const delivered = withAmpleDeliveries(whole.moves, whole.partName);
  return withRested(whole, (slot, member) => {
    const next = delivered(slot, member);
    return isPunctual(regime) ? withoutDeadTimer(next, whole.rules) : next;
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
    atRest,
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
