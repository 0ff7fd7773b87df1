/**
 * Writes the output of a rolling upgrade's check, with one paragraph for each concern of an
 * operator:
 *
 *     Data      No committed write was lost in 450,000 random steps with faults …
 *     Restarts  With the leader last, the whole upgrade costs at most 1 election. …
 *     During    Each mixed-version cluster that the search reaches keeps its leader unless …
 *     After     The default check of etcd-3.4+prevote finds no violation.
 *
 * `chooseLine` assigns each result to a paragraph, and one function in `describers` writes it.
 * Every claim goes through `describeIfSupported`, which withholds it unless the searches behind it
 * have run and passed.
 */

import { compact, difference, partition, pick, sumBy, union, uniq, uniqBy } from "es-toolkit";

import { isAboutSafety } from "#checker/verdict/result.ts";
import { formatBounds, listPhrases } from "#checker/model-check/check/bounds.ts";
import { rolloutIds } from "./restarts.ts";
import { leftBehindId } from "./plan-rollout.ts";
import type { Result, Row } from "#checker/model-check/check/result.ts";
import { findPrerequisite } from "#checker/core/properties/implications.ts";
import { eventuallyCommitted } from "#checker/core/properties/progress-properties.ts";
import { findProperty, safetyProperties } from "#checker/core/properties/properties.ts";
import { listModuleInvariants } from "#checker/core/variant-steps/loaded-module.ts";
import { healthyCondition } from "#model/cluster/faults/rolling-restart.ts";
import { runsModule, type Rollout } from "#model/cluster/variants/variants.ts";
import { listDifferingRules } from "#model/raft/rules.ts";
import {
  formatCountWithNoun,
  formatList,
  formatWithThousandsSeparators,
} from "#traces/util/format.ts";
import { removedLeaderBug } from "#checker/model-check/check/report/known-bugs.ts";
import { selectWeakest } from "#checker/model-check/check/report/table.ts";

/**
 * Returns the subject of the headline for a failure: the old variant, the new one, or the upgrade
 * itself.
 */
export function nameBlamed({ from, to }: Rollout, failure: Result): string {
  if (failure.search.id === leftBehindId) return `After the upgrade from ${from.name}, ${to.name}`;
  if (failure.search.kind === "alone") return `By itself, ${to.name}`;
  if (failure.needsNoUpgrade) return `Before any upgrade, ${from.name} alone`;
  return `The rolling upgrade from ${from.name} to ${to.name}`;
}

type Results = readonly Result[];

/** The sentences of a paragraph. Those that do not apply are empty or false. */
type Paragraph = readonly (string | false)[];

/** Returns the lines for which the check has any results. A line without a title is a further paragraph. */
export function listRolloutLines(row: Row) {
  return Object.entries(describers).flatMap(([title, describe]) => {
    const results = [...row.results, ...row.advisoryResults].filter(
      (each) => chooseLine(each) === title,
    );
    if (results.length === 0) return [];

    const { verdict } = selectWeakest(results);
    const texts = compact(describe(results, row).map((sentences) => compact(sentences).join(" ")));
    return texts.map((text, i) => ({
      title: i > 0 ? "" : title,
      verdict,
      status: "",
      text,
      results,
    }));
  });
}

const describers = {
  Data: describeData,
  Restarts: describeRestarts,
  During: describeMixedVersions,
  After: describeAfterUpgrade,
  Undecided: (results: Results) => [results.map(({ reason }) => `In the whole check, ${reason}.`)],
} satisfies Record<string, (results: Results, row: Row) => Paragraph[]>;

function chooseLine(result: Result): keyof typeof describers {
  const { search, property } = result;
  if (search.kind === "wholeCheck") return "Undecided";
  if (search.kind === "alone") return "After";
  if (isFrom(result, rolloutIds.leaderLast, rolloutIds.anyOrder)) return "Restarts";
  if (search.kind === "oneUpgrade") return "During";
  const kind = findProperty(property)?.kind;
  return kind === "progress" || kind === "recovery" ? "During" : "Data";
}

/** Tests whether a result is from one of these searches of a rolling restart, under any initial leader. */
const isFrom = ({ search }: Result, ...ids: readonly string[]): boolean =>
  ids.some((id) => search.id.startsWith(`${id}/`));

function describeData(results: Results): Paragraph[] {
  const sentence = describeIfSupported("Safety under faults is", results, (searched) => {
    const writeResults = searched.filter(({ property }) => property === "CommittedEntriesSurvive");
    const claim =
      writeResults.length > 0 ? "No committed write was lost" : "No violation was found";
    const counted = uniqBy(
      writeResults.length > 0 ? writeResults : searched,
      ({ search }) => search.id,
    );
    const steps = formatWithThousandsSeparators(sumBy(counted, ({ states = 0 }) => states));
    return `${claim} in ${steps} random steps with faults and ${formatSizes(counted)}, apart from steps that would trigger a known bug of etcd.`;
  });
  return [[sentence, "Data formats are not checked."]];
}

function describeRestarts(results: Results, row: Row): Paragraph[] {
  const select = (id: string) => withoutUnboundedCosts(results.filter((each) => isFrom(each, id)));
  const leaderLast = select(rolloutIds.leaderLast);
  const anyOrder = select(rolloutIds.anyOrder);

  const withLeaderLast = describeIfSupported(
    "The upgrade with the leader last is",
    leaderLast,
    (searched) =>
      compact([
        `With the leader last, ${describeCost(searched)}.`,
        warnOfSkippedLivelock(leaderLast),
        `Before each restart, wait until ${healthyCondition}.`,
        `This covers ${describeExtent(searched)}.`,
        noteOneLeader(searched, row),
      ]).join(" "),
  );
  // Only the search for progress finds out whether the operator might wait forever.
  const checksEnd = leaderLast.some(({ property }) => findProperty(property)?.kind === "progress");

  const inAnyOrder = describeIfSupported("Other orders are", anyOrder, (searched) =>
    compact([
      describeOtherOrders(searched),
      warnOfSkippedLivelock(anyOrder),
      noteOneLeader(searched, row),
    ]).join(" "),
  );
  return [
    [withLeaderLast, !checksEnd && "Whether the upgrade can finish is not checked."],
    [inAnyOrder || "Other orders are not checked."],
  ];
}

function describeOtherOrders(searched: Results): string {
  if (!searched.some(({ verdict }) => verdict === "none found"))
    return `In any order, with the same waits and bounds, ${describeCost(searched)}.`;

  const cost = formatWorstCost(searched);
  const finding = cost === null ? "no violation" : `no violation, and a cost of at least ${cost}`;
  return `The search of other orders did not finish. It found ${finding}.`;
}

function describeCost(searched: Results): string {
  const cost = formatWorstCost(searched);
  if (cost === null) return `no violation was found of ${nameProperties(searched)}`;
  return `the whole upgrade costs at most ${cost}`;
}

/** Returns "6 elections", or null if they were not counted. */
function formatWorstCost(searched: Results): string | null {
  const counts = searched.flatMap(({ property, worstCase }) =>
    property === "ElectionRounds" && worstCase ? Number(worstCase.value) : [],
  );
  return counts.length === 0 ? null : formatCountWithNoun(Math.max(...counts), "election");
}

/** Tests whether a search for a worst case has run, and has met the livelock that `--skip` leaves out. */
const hasSkippedLivelock = ({ cause, method }: Result): boolean =>
  cause === "skipped" && method !== undefined;

/**
 * Drops the counts of a property that is unbounded under some initial leader. A worst case under
 * one leader must not pass for that of the whole upgrade.
 */
function withoutUnboundedCosts(results: Results): Results {
  const unbounded = results.filter(hasSkippedLivelock).map(({ property }) => property);
  return results.filter((each) => hasSkippedLivelock(each) || !unbounded.includes(each.property));
}

const warnOfSkippedLivelock = (results: Results) =>
  results.some(hasSkippedLivelock) &&
  "The restarts may livelock, so their cost has no known bound.";

/**
 * Warns if only one initial leader was tried for a module, which may treat its members differently.
 * Built-in rules treat all alike.
 */
function noteOneLeader(searched: Results, { request }: Row) {
  const leaders = uniq(searched.map(({ search }) => search.id.split("/")[1]));
  return (
    runsModule(request.variant) && leaders.length === 1 && "Only one initial leader was tried."
  );
}

function describeMixedVersions(results: Results, row: Row): Paragraph[] {
  const select = (...ids: string[]) => results.filter((each) => isFrom(each, ...ids));
  const healthy = select(rolloutIds.anyMixture);
  const withDefaultTimeout = select(rolloutIds.defaultTimeout);
  const writes = select(rolloutIds.pairWrite, rolloutIds.firstWrite, rolloutIds.anyWrite);
  const [recovery, livelocks] = partition(
    results.filter(({ search }) => search.kind !== "oneUpgrade"),
    ({ property }) => ["EventuallyRecovers", "StableLeaderReachable"].includes(property),
  );

  return [
    [
      describeIfSupported("Step-downs while nothing fails are", healthy, (searched) =>
        describeHealthyClusters(searched, row),
      ),
    ],
    [
      // If the first paragraph makes no claim, it has given the reason.
      withDefaultTimeout.some(({ verdict }) => verdict !== "not checked") &&
        describeIfSupported(
          "Step-downs with etcd's default timeout are",
          withDefaultTimeout,
          (searched) => describeDefaultTimeout(searched, row),
        ),
      describeIfSupported("Writes to a healthy mixed-version cluster are", writes, describeWrites),
    ],
    [
      describeIfSupported(
        "Livelocks after a fault are",
        livelocks,
        () => "No fault that was tried led to a livelock.",
      ),
      describeIfSupported("Recovery is", recovery, (searched) =>
        searched.some(({ property }) => property === "EventuallyRecovers")
          ? "Recovery was possible in every state tried, but its time is not checked."
          : "A stable leader stays reachable while one member is down.",
      ),
    ],
  ];
}

function describeHealthyClusters(searched: Results, row: Row): string {
  const names = nameProperties(searched);
  // A module may transfer the leadership by itself, which does not count as a step-down.
  const keeps = runsModule(row.request.variant)
    ? "keeps its leader, apart from leadership transfers,"
    : "keeps its leader";
  const claim = names === "StepDowns:0" ? keeps : `satisfies ${names}`;
  return compact([
    `Each mixed-version cluster that the search reaches ${claim} unless something fails.`,
    `To reach them, it restarts ${describeRestarted(searched[0]!)}, and may transfer the leadership once.`,
    "A crash or an early timeout can lead to other mixes of versions.",
    `This covers ${describeExtent(searched)}.`,
    noteOneLeader(searched, row),
  ]).join(" ");
}

/**
 * Says which members the search restarts. This must match what `withRollingRestart` allows before a
 * transfer. One member stays old.
 */
function describeRestarted({ bounds }: Result): string {
  const followers = bounds!.members![0]! - 2;
  if (followers < 1) return "any one member";
  if (followers === 1) return "any one member and then perhaps a follower";
  return `any one member and then up to ${followers} followers`;
}

function describeDefaultTimeout(searched: Results, row: Row): string {
  const timeout = `etcd's default timeout of ${formatTimeouts(searched)}`;
  if (searched.some(({ verdict }) => verdict !== "holds"))
    return `The search with ${timeout} did not finish. It found no step-down.`;
  return noteOneLeader(searched, row)
    ? `These clusters also keep their leader with ${timeout}, for which one initial leader was tried.`
    : `These clusters also keep their leader with ${timeout}.`;
}

function describeWrites(searched: Results): string {
  const search = `A short search with a timeout of ${formatTimeouts(searched)}`;
  const finished = searched.filter(({ hasReachedSize }) => !hasReachedSize);
  // The search explores the restarts first, and may reach its limit before the cluster has settled
  // anywhere.
  if (finished.length === 0)
    return `${search} did not finish, so it may not have tried a write in any healthy mixed-version cluster.`;

  const isWide = (each: Result) => isFrom(each, rolloutIds.anyWrite);
  if (finished.some(isWide))
    return `${search} found no write that a healthy mixed-version cluster fails to commit.`;
  if (finished.every((each) => isFrom(each, rolloutIds.pairWrite)))
    return `${search} found no write that a healthy mixed-version cluster of two members fails to commit. The search with more members did not finish.`;
  const rest = searched.some(isWide) ? " The search with more new members did not finish." : "";
  return `${search} found no write that a healthy mixed-version cluster with one new member fails to commit.${rest}`;
}

function describeAfterUpgrade(results: Results, { request }: Row): Paragraph[] {
  const { variant, options, named } = request;
  const { name, base } = variant.rollout!.to;
  const [leftBehind, defaultCheck] = partition(results, ({ search }) => search.id === leftBehindId);
  const isPartial = named.length > 0 || (options.quick && base !== undefined);
  const check = `${isPartial ? "A part of the" : "The"} default check of ${name}`;
  return [
    [
      describeIfSupported(`${check} is`, defaultCheck, () => `${check} finds no violation.`),
      describeIfSupported(
        "A rejoin after the upgrade is",
        leftBehind,
        ([first]) => `No violation was found ${first!.search.where}.`,
      ),
    ],
  ];
}

/**
 * Returns the claim that `describe` makes about some results, if they support it. If one is
 * violated or undecided, or the check ended before them, it says that instead. Returns "" if there
 * are no results.
 *
 * @param subject - The beginning of a sentence that continues with "undecided" or "not checked".
 */
function describeIfSupported(
  subject: string,
  results: Results,
  describe: (searched: Results) => string,
) {
  if (results.length === 0) return "";
  const { verdict, property, reason } = selectWeakest(results);
  if (verdict === "violated") return `${property} is violated.`;
  if (verdict === "unknown") return `${subject} undecided: ${reason}.`;

  const [missing, searched] = partition(results, (each) => each.verdict === "not checked");
  // The headline already names `--skip`, so do not repeat that reason here.
  const [skipped, unskipped] = partition(missing, ({ cause }) => cause === "skipped");
  if (searched.length === 0 && unskipped.length === 0) return `${subject} not checked.`;
  if (searched.length === 0 || missing.some(({ cause }) => cause === "ended"))
    return `${subject} not checked, because ${unskipped.at(-1)!.reason}.`;

  // A worst case that holds also proves its prerequisite, so do not list that as left out.
  const prerequisites = searched.flatMap((each) =>
    each.verdict === "holds" ? namePrerequisite(each) : [],
  );
  const gaps = skipped.filter(({ property }) => !prerequisites.includes(property));
  return describe(searched) + (gaps.length > 0 ? ` It leaves out ${nameProperties(gaps)}.` : "");
}

function namePrerequisite({ property }: Result): string[] {
  const known = findProperty(property);
  return compact([known && findPrerequisite(known)?.name]);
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

/**
 * Describes the bounds of some exhaustive searches. "*" refers to the footnote with their
 * assumptions about a module.
 */
function describeExtent(results: Results): string {
  const marker = results.some(({ assumes }) => assumes) ? "*" : "";
  const hasWrite = results.some(({ property }) => property === eventuallyCommitted.name);
  const writes = hasWrite ? "no client writes but that of EventuallyCommitted" : "no client writes";
  const timeout = `an election timeout of ${formatTimeouts(results)}`;
  const network = results.flatMap(({ bounds = {} }) =>
    listPhrases(pick(bounds, ["delay", "order", "skew"])),
  );
  return `every interleaving${marker} with ${formatList([formatSizes(results), timeout, ...uniq(network), writes])}`;
}

/** Returns "5 ticks". */
function formatTimeouts(results: Results): string {
  const ticks = uniq(results.flatMap(({ bounds }) => bounds?.timeout?.electionTick ?? []));
  return `${formatList(ticks.map(String), "or")} ticks`;
}

/** Returns clauses for what neither the first line nor the lines above say. */
export function listRolloutNotes({ request: { variant } }: Row): string[] {
  if (variant.rollout === undefined) return [];
  const { from, to } = variant.rollout;
  const borrowed = listDifferingRules(from.rules, to.rules).map((name) =>
    borrowedRules[name]?.({ from, to }),
  );
  const [oldInvariants, newInvariants, shared] = [from, to, variant].map((each) =>
    listModuleInvariants(each).map(({ name }) => name),
  ) as [string[], string[], string[]];
  const unchecked = difference(union(oldInvariants, newInvariants), shared);
  const losesFix =
    from.rules.removedLeaderRead === "confirmed" && to.rules.removedLeaderRead !== "confirmed";
  return compact([
    unchecked.length > 0 &&
      `no mixed-version cluster was checked for ${formatList(unchecked, "or")}`,
    ...borrowed,
    losesFix && `unlike ${from.name}, ${to.name} ${removedLeaderBug}`,
  ]);
}

/**
 * For each rule that all members must share (see build-rollout.ts), says how the old members of the
 * check differ from the real old variant.
 */
const borrowedRules: Partial<Record<string, (rollout: Rollout) => string>> = {
  restartTicks: ({ from, to }) =>
    `${from.name} and ${to.name} advance their timers differently after a restart, but this check lets all members do it as ${to.name} does`,
  repeatedRead({ from, to }) {
    const oldBehavior = readRetries[from.rules.repeatedRead ?? "newId"];
    const { repeatedRead } = to.rules;
    const inCheck =
      repeatedRead === "none"
        ? "this check lets it retry none"
        : `this check lets it retry with ${repeatedRead === "sameId" ? "the same" : "a new"} ID`;
    return `${from.name} ${oldBehavior}, but ${inCheck}, as ${to.name} does`;
  },
};

const readRetries = {
  none: "never retries a read",
  sameId: "retries a read with the same ID",
  newId: "retries a read with a new ID",
};
