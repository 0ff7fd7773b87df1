/**
 * Words what is particular to the check of a rollout: who is to blame, and a line for each question that an
 * operator has.
 *
 *     Data        No committed write was lost in 450,000 random steps with faults …
 *     Restarts    With the leader last, the whole rollout costs at most 1 election. …
 *     Halfway     While nothing fails, no healthy mixture has a step-down …
 *     Afterwards  The plain check of etcd-3.4+prevote finds no violation.
 */

import { compact, difference, partition, sumBy, union, uniq, uniqBy } from "es-toolkit";

import { formatBounds } from "#checker/check/bounds.ts";
import { isAboutSafety, type Result, type Row } from "#checker/check/result.ts";
import { eventuallyCommitted } from "#checker/core/properties/progress-properties.ts";
import { findProperty, safetyProperties } from "#checker/core/properties/properties.ts";
import { listModuleInvariants } from "#checker/core/variant-steps/loaded-module.ts";
import { sharedRules } from "#checker/options/build-rollout.ts";
import { healthyCondition } from "#model/cluster/careful-operator.ts";
import { runsModule, type Rollout } from "#model/cluster/variants.ts";
import { listDifferingRules } from "#model/raft/rules.ts";
import {
  formatCountWithNoun,
  formatList,
  formatWithThousandsSeparators,
} from "#traces/util/format.ts";
import { selectWeakest } from "./table.ts";

/** Returns the subject of the first line, if a result prevents a PASS. */
export function nameBlamed({ from, to }: Rollout, culprit: Result): string {
  if (culprit.search.kind === "alone") return `By itself, ${to.name}`;
  if (culprit.needsNoUpgrade) return `Before any upgrade, ${from.name} alone`;
  return `The rollout from ${from.name} to ${to.name}`;
}

type Results = readonly Result[];

/** Returns the lines for which the check has any results. */
export function listRolloutLines(row: Row) {
  return Object.entries(describers).flatMap(([title, describe]) => {
    const results = [...row.results, ...row.besideBase].filter(
      (each) => chooseLine(each) === title,
    );
    if (results.length === 0) return [];
    const text = compact(describe(results, row)).join(" ");
    return { title, verdict: selectWeakest(results).verdict, status: "", text, results };
  });
}

const describers = {
  Data: describeData,
  Restarts: describeRestarts,
  Halfway: describeHalfway,
  Afterwards: describeAfterwards,
  Undecided: (results: Results) => results.map(({ reason }) => `In the whole check, ${reason}.`),
} satisfies Record<string, (results: Results, row: Row) => (string | false)[]>;

function chooseLine({ search, property }: Result): keyof typeof describers {
  if (search.kind === "wholeCheck") return "Undecided";
  if (search.kind === "alone") return "Afterwards";
  if (search.id.startsWith("any-mixture")) return "Halfway";
  if (search.kind === "oneUpgrade") return "Restarts";
  const kind = findProperty(property)?.kind;
  return kind === "progress" || kind === "recovery" ? "Halfway" : "Data";
}

function describeData(results: Results) {
  const sentence = report("Safety under faults is", results, (searched) => {
    const ofWrites = searched.filter(({ property }) => property === "CommittedEntriesSurvive");
    const claim = ofWrites.length > 0 ? "No committed write was lost" : "No violation was found";
    const counted = uniqBy(ofWrites.length > 0 ? ofWrites : searched, ({ search }) => search.id);
    const steps = formatWithThousandsSeparators(sumBy(counted, ({ states = 0 }) => states));
    return `${claim} in ${steps} random steps with faults and ${formatSizes(counted)}, which avoid etcd's known bugs.`;
  });
  return [sentence, "Formats of data are not checked."];
}

function describeRestarts(results: Results, { question: { variant, options } }: Row) {
  const [anyOrder, leaderLast] = partition(results, ({ search }) =>
    search.id.startsWith("any-order"),
  );
  const condition = `if each restart waits until ${healthyCondition}`;
  return [
    report(
      "The rollout with the leader last is",
      leaderLast,
      (searched) =>
        `With the leader last, ${describeCost(searched)}. That covers ${describeExtent(searched)}, ${condition}.`,
    ),
    // Only the search for progress finds out whether the operator might wait forever.
    !leaderLast.some(({ property }) => findProperty(property)?.kind === "progress") &&
      "Whether the rollout can reach its end is not checked.",
    report(
      "Other orders are",
      anyOrder,
      (searched) => `In any order with such waits, ${describeCost(searched)}.`,
    ) || "Other orders are not checked.",
    // A module may treat its members differently.
    runsModule(variant) &&
      (options.quick || anyOrder.length > 0) &&
      `${options.quick ? "Only" : "For the other orders, only"} one initial leader was tried.`,
  ];
}

function describeCost(searched: Results): string {
  const counts = searched.flatMap(({ property, worstCase }) =>
    property === "ElectionRounds" && worstCase ? Number(worstCase.value) : [],
  );
  const worst = counts.length > 0 && formatCountWithNoun(Math.max(...counts), "election");
  const finding = `no violation was found of ${nameProperties(searched)}`;
  if (searched.some(({ verdict }) => verdict === "none found"))
    return `${worst ? `it can cost at least ${worst}` : finding}, and that search did not finish`;
  return worst ? `the whole rollout costs at most ${worst}` : finding;
}

function describeHalfway(results: Results) {
  const [healthy, faulty] = partition(results, ({ search }) => search.kind === "oneUpgrade");
  const [recovery, livelocks] = partition(faulty, ({ property }) =>
    ["EventuallyRecovers", "StableLeaderReachable"].includes(property),
  );
  return [
    report("Step-downs while nothing fails are", healthy, (searched) => {
      const names = nameProperties(searched);
      const claim = names === "StepDowns:0" ? "has a step-down" : `violates ${names}`;
      return `While nothing fails, no healthy mixture ${claim}, in ${describeExtent(searched)}.`;
    }),
    report(
      "Livelocks after a fault are",
      livelocks,
      () => "No fault that was tried led to a livelock.",
    ),
    report("Recovery is", recovery, (searched) =>
      searched.some(({ property }) => property === "EventuallyRecovers")
        ? "Recovery was possible in every state tried, but its time is not checked."
        : "A stable leader stays reachable while one member is down.",
    ),
  ];
}

function describeAfterwards(results: Results, { question: { variant, options, named } }: Row) {
  const { name, base, rules } = variant.rollout!.to;
  const isPartial = named.length > 0 || (options.quick && base !== undefined);
  const check = `${isPartial ? "A part of the" : "The"} plain check of ${name}`;
  return [
    report(`${check} is`, results, () => `${check} finds no violation.`),
    rules.module !== undefined && "It begins from init, and not from what an upgrade leaves.",
  ];
}

/**
 * Words some results, or returns "" if there are none. It makes no claim if one of them is a problem, or if the
 * check has ended before them.
 *
 * @param subject - Is followed by "undecided" or "not checked".
 * @param describe - Words the claim of the searches that have run.
 */
function report(subject: string, results: Results, describe: (searched: Results) => string) {
  if (results.length === 0) return "";
  const { verdict, property, reason } = selectWeakest(results);
  if (verdict === "violated") return `${property} is violated.`;
  if (verdict === "unknown") return `${subject} undecided: ${reason}.`;

  const [missing, searched] = partition(results, (each) => each.verdict === "not checked");
  if (searched.length === 0 || missing.some(({ cause }) => cause === "ended"))
    return `${subject} not checked, because ${missing.at(-1)!.reason}.`;
  const skipped = missing.filter(({ cause }) => cause === "skipped");
  const gap =
    skipped.length > 0 ? ` With --skip, it is not checked for ${nameProperties(skipped)}.` : "";
  return describe(searched) + gap;
}

/** The safety invariants share one name if all of them are there. */
function nameProperties(results: Results): string {
  const names = results.map(({ property }) => property);
  const hasAll = safetyProperties.every(({ name }) => names.includes(name));
  return formatList(
    uniq(results.map((each) => (hasAll && isAboutSafety(each) ? "safety" : each.property))),
  );
}

const formatSizes = (results: Results): string =>
  formatBounds({ members: results.flatMap(({ bounds }) => bounds?.members ?? []) });

/** A star refers to what the searches have assumed about a module. */
function describeExtent(results: Results): string {
  const star = results.some(({ assumes }) => assumes) ? "*" : "";
  const hasWrite = results.some(({ property }) => property === eventuallyCommitted.name);
  const writes = hasWrite ? "no client writes but that of EventuallyCommitted" : "no client writes";
  return `every interleaving${star} with ${formatSizes(results)}, instant messages and ${writes}`;
}

/** Returns clauses for what neither the first line nor the lines above say. */
export function listRolloutNotes({ question: { variant } }: Row): string[] {
  if (variant.rollout === undefined) return [];
  const { from, to } = variant.rollout;
  const habits = listDifferingRules(from.rules, to.rules).flatMap(
    (name) => sharedRules[name] ?? [],
  );
  const [ofOld, ofNew, shared] = [from, to, variant].map((each) =>
    listModuleInvariants(each).map(({ name }) => name),
  ) as [string[], string[], string[]];
  const unchecked = difference(union(ofOld, ofNew), shared);
  return compact([
    unchecked.length > 0 && `no mixture was checked for ${formatList(unchecked, "or")}`,
    habits.length > 0 && `in a mixture, old members ${formatList(habits)} as ${to.name} does`,
  ]);
}
