/**
 * Says what the model shows about why an outage was long: which loops of the logs can repeat forever,
 * and which part of the stated cause mattered. For etcd#9464:
 *
 *     Each loop can repeat forever: a livelock. etcd 3.3 ends only loop 1.
 *     The term mattered, not the log: the mean outage is 0.3 s with an equal term, and 3.3 s with …
 */

import { partition, upperFirst } from "es-toolkit";

import { findEstimate, livelocks } from "#checker/incident/diagnosis/checks.ts";
import type { Improvement } from "#checker/incident/diagnosis/improvement.ts";
import { isFaster, isRuleNeeded } from "#checker/incident/diagnosis/remedy-checks.ts";
import { formatChance, formatEstimatedTime } from "#checker/check/report/estimate.ts";
import type { CauseFactorId, IncidentImprovement } from "#checker/reports/incident.ts";
import type { LoggedOutage, ProlongingRule } from "#traces/logs/findings.ts";
import { formatList } from "#traces/util/format.ts";
import { formatRules } from "./remedy-table.ts";

/** A loop of the logs, and those of its rules without which the model cannot livelock. */
interface ExplainedLoop {
  /** Such as "Loop 1", or "The loop" if there is only one. */
  readonly name: string;
  readonly needs: readonly ProlongingRule[];
}

/** Lists the loops of an outage. There are none unless the model livelocks, and so has experiments. */
function listLoops({ events }: LoggedOutage, model: Improvement): ExplainedLoop[] {
  if (model.experiments.length === 0) return [];
  return events.flatMap(({ loop, rules }) =>
    loop ? { name: loop, needs: rules.filter((rule) => isRuleNeeded(rule, model)) } : [],
  );
}

const isEndless = ({ needs }: ExplainedLoop): boolean => needs.length > 0;

/** Returns the subject of "can repeat forever", such as "each loop", "loop 2" or "the elections". */
export function nameEndlessLoops(outage: LoggedOutage, model: Improvement): string {
  const loops = listLoops(outage, model);
  const endless = loops.filter(isEndless);
  if (endless.length === 0) return "the elections";
  if (endless.length > 1 && endless.length === loops.length) return "each loop";
  return formatList(endless.map(({ name }) => name.toLowerCase()));
}

/** Says which loops can repeat forever, what each needs, and how rare so long an outage is. */
export function explainLoops(outage: LoggedOutage, model: Improvement): IncidentImprovement["why"] {
  const loops = listLoops(outage, model);
  if (loops.length === 0) return undefined;
  const sentences = [
    `${upperFirst(nameEndlessLoops(outage, model))} can repeat forever: a livelock.`,
  ];

  // etcd 3.3 fixed the bug of the mistaken leader.
  const fixedLoop = loops.find(({ needs }) => needs.includes("mistakenLeader"));
  if (fixedLoop !== undefined) {
    const isLivelockLeft = model.experiments.some(
      ({ omitted, progress }) =>
        omitted.length === 1 && omitted[0] === "mistakenLeader" && livelocks(progress),
    );
    const name = loops.length === 1 ? "this loop" : fixedLoop.name.toLowerCase();
    sentences.push(`etcd 3.3 ends ${isLivelockLeft ? "only " : ""}${name}.`);
  }

  // There is an estimate only if every simulated run recovered.
  const tail = findEstimate(model.rows[0]!.recovery)?.atLeast[0];
  if (tail !== undefined)
    sentences.push(`The chance of ${tail.ms / 1000} s or more was ${formatChance(tail.chance)}.`);

  const findings = loops
    .filter(isEndless)
    .map(({ name, needs }) => `${name} needs ${formatRules(needs)}.`);
  return { summary: sentences.join(" "), findings };
}

type CauseTest = NonNullable<IncidentImprovement["causeTest"]>;
type TestedFactor = CauseTest["factors"][number];

const withoutFactor: Record<CauseFactorId, string> = {
  term: "an equal term",
  log: "an up-to-date log",
};

/** Says which factors of the cause mattered, if every simulation has given a mean. */
export function describeCauseTest(model: Improvement): CauseTest | undefined {
  const asItWas = model.rows[0]?.recovery ?? null;
  if (model.factors.length === 0 || !findEstimate(asItWas)?.meanMs) return undefined;
  const factors: TestedFactor[] = [];
  for (const { id, recovery: check } of model.factors) {
    const recovery = findEstimate(check);
    if (!recovery?.meanMs) return undefined;
    factors.push({ id, mattered: isFaster(check, asItWas), recovery });
  }

  const times = factors.map(({ recovery }) => formatEstimatedTime(recovery.meanMs));
  const means = factors.map(({ id }, i) => `${times[i]} with ${withoutFactor[id]}`);
  const summary = `${upperFirst(blameFactors(factors))}: the mean outage is ${means.join(", and ")}.`;
  return {
    summary,
    reasons: [...factors.flatMap(describeRunsWithoutOutage), ...explainStaleLog(factors)],
    factors,
  };
}

/** Returns a clause such as "the term mattered, not the log". */
function blameFactors(factors: readonly TestedFactor[]): string {
  const [blamed, cleared] = partition(factors, ({ mattered }) => mattered);
  const name = ({ id }: TestedFactor) => `the ${id}`;
  if (blamed.length === 0) return `${cleared.map(name).join(" or ")} alone mattered little`;
  return [`${formatList(blamed.map(name))} mattered`, ...cleared.map(name)].join(", not ");
}

/** A short mean suggests a short outage. In fact, most runs may have none, and a few a long one. */
function describeRunsWithoutOutage({ id, recovery }: TestedFactor): string[] {
  const share = recovery.distribution.find(([ticks]) => ticks === 0)?.[1] ?? 0;
  if (share < 0.5) return [];
  const tenths = Math.round(10 * share);
  const runs = tenths === 10 ? "all or nearly all" : `about ${tenths} in 10`;
  return [`With ${withoutFactor[id]}, ${runs} simulated runs have no outage.`];
}

/** The story blames lost elections on the stale log, so "the term mattered, not the log" needs a reason. */
function explainStaleLog(factors: readonly TestedFactor[]): string[] {
  const mattered = new Map(factors.map((factor) => [factor.id, factor.mattered]));
  if (mattered.get("term") !== true || mattered.get("log") !== false) return [];
  return [
    "An up-to-date log does not last: a member with a higher term rejects each new leader's first entry, and so falls behind again.",
  ];
}
