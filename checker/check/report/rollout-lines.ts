/**
 * Words what is particular to the check of a rollout: who is to blame, and these lines.
 *
 *     One at a time  holds*    in every interleaving of one upgrade, from any healthy mixture of 3 members: …
 *     Inherited      livelock  etcd-3.4 has it alone, after random faults. …
 */

import { compact, difference, sumBy, union, uniq } from "es-toolkit";

import { isDecided, neverStuck } from "#checker/check/inheritance.ts";
import { isAboutOneScenario } from "#checker/check/question.ts";
import { isLivelock, isViolation, type Result, type Row } from "#checker/check/result.ts";
import { withoutChangePrefix } from "#checker/check/plan-rollout.ts";
import { listModuleInvariants } from "#checker/core/variant-steps/loaded-module.ts";
import { sharedRules } from "#checker/options/build-rollout.ts";
import type { Rollout } from "#model/cluster/variants.ts";
import { listDifferingRules } from "#model/raft/rules.ts";
import { formatCountWithNoun, formatList } from "#traces/util/format.ts";

const isInherited = ({ cause }: Result): boolean => cause === "inherited";

/** Returns the subject of the first line, if a result prevents a PASS. */
export function nameBlamed({ from, to }: Rollout, culprit: Result): string {
  if (culprit.search.kind === "alone") return `By itself, ${to.name}`;
  if (isViolation(culprit)) return `A mixture of ${from.name} and ${to.name}`;
  return `The rollout from ${from.name} to ${to.name}`;
}

/** Returns the sentence that follows a violation. It claims only what the controls have searched for. */
export function describeControls({ question, results }: Row, culprit: Result): string {
  const { from, to } = question.variant.rollout!;
  const { old, new: next } = culprit.controls ?? {};
  if (!isViolation(culprit) || old === undefined || next === undefined) return "";
  if (isViolation(next))
    return isViolation(old)
      ? ` ${from.name} violates that property too. The rollout is not to blame.`
      : ` The rollout from ${from.name} is not to blame.`;
  // A variant may well have been found to violate the property in another search.
  const where = results.some(isInherited) ? " in that search" : "";
  return isDecided(next)
    ? ` Neither variant was found to do that alone${where}.`
    : ` ${from.name} was not found to do that alone${where}. For ${to.name} that is undecided, because ${next.reason}.`;
}

/** Returns a text such as "the livelock that etcd-3.4 has alone", or null if nothing was excused. */
export function nameInherited({ question, results }: Row): string | null {
  const inherited = results.filter(isInherited);
  if (inherited.length === 0) return null;
  const { from } = question.variant.rollout!;
  const [livelocks, others] = [true, false].map((wanted) =>
    inherited.filter(({ controls }) => isLivelock(controls!.old) === wanted),
  ) as [Result[], Result[]];
  const properties = formatList(uniq(others.map(({ property }) => property)));
  return compact([
    livelocks.length > 0 && `the livelock that ${from.name} has alone`,
    others.length > 0 && `the violation of ${properties} that ${from.name} has alone`,
  ]).join(", and ");
}

/** Says where a violation was excused, and what was still demanded there. */
export function describeInherited({ results }: Row): { status: string; text: string } | null {
  const inherited = results.filter(isInherited);
  if (inherited.length === 0) return null;
  const where = formatList(uniq(inherited.map(({ search }) => search.where)));
  if (!inherited.every(({ controls }) => isLivelock(controls!.old)))
    return {
      status: "violation",
      text: `${where}. It may hide others of ${formatList(uniq(inherited.map(({ property }) => property)))} there`,
    };

  const isNeverStuck = inherited.every(({ search }) =>
    results.some(
      (result) =>
        result.search.id === search.id &&
        [neverStuck, "EventuallyRecovers"].includes(result.property) &&
        isDecided(result),
    ),
  );
  const floor = isNeverStuck ? ". There, no cluster was found that can never recover" : "";
  return { status: "livelock", text: where + floor };
}

/**
 * Gives the worst case of the careful operator's step, beside that of the same restart in an old cluster, as in
 * "at most 5 rounds and 1 step-down, as without the change". Returns null if a search has no worst case.
 */
export function compareRestarts(results: readonly Result[], { besideBase }: Row): string | null {
  const upgrade = describeWorstCase(results);
  if (upgrade === null) return null;
  const plain = besideBase.filter(({ search }) => search.id.startsWith(withoutChangePrefix));
  if (plain.some(isLivelock)) return `${upgrade}; without the change, a livelock`;
  const before = describeWorstCase(plain);
  if (before === upgrade) return `${upgrade}, as without the change`;
  return `${upgrade}; without the change, ${before ?? "undecided"}`;
}

function describeWorstCase(results: readonly Result[]): string | null {
  const counts = Object.entries({ ElectionRounds: "round", StepDowns: "step-down" }).flatMap(
    ([property, noun]) => {
      const counted = results.filter((result) => result.property === property);
      if (counted.length === 0) return [];
      const values = counted.map(({ verdict, worstCase }) =>
        verdict === "holds" ? Number(worstCase?.value) : NaN,
      );
      return { noun, worst: Math.max(...values) };
    },
  );
  if (counts.length === 0 || Number.isNaN(sumBy(counts, ({ worst }) => worst))) return null;
  return `at most ${formatList(counts.map(({ worst, noun }) => formatCountWithNoun(worst, noun)))}`;
}

/** Returns clauses for what the first line does not say. A comparison of one scenario has no line for a row. */
export function listRolloutNotes(row: Row): string[] {
  const { variant, isCompared } = row.question;
  if (variant.rollout === undefined) return [];
  const { from, to } = variant.rollout;
  const habits = listDifferingRules(from.rules, to.rules).flatMap(
    (name) => sharedRules[name] ?? [],
  );
  const inherited = isCompared && isAboutOneScenario(row.question) && nameInherited(row);
  const [ofOld, ofNew, shared] = [from, to, variant].map((each) =>
    listModuleInvariants(each).map(({ name }) => name),
  ) as [string[], string[], string[]];
  const unchecked = difference(union(ofOld, ofNew), shared);
  return compact([
    unchecked.length > 0 && `no mixture was checked for ${formatList(unchecked, "or")}`,
    habits.length > 0 && `in a mixture, old members ${formatList(habits)} as ${to.name} does`,
    inherited && `it inherits ${inherited}`,
  ]);
}

/** Lists the searches of a variant alone that followed a violation, unless one has taken its place. */
export const listControls = (results: readonly Result[]): Result[] =>
  uniq(
    results.flatMap(({ controls, search }) =>
      compact([controls?.old, search.kind !== "alone" && controls?.new]),
    ),
  );
