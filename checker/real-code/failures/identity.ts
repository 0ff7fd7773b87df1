/**
 * Decides whether two failing runs show the same bug. Their properties must agree, and so must the words and the
 * place of a panic. Other violations have no such text, so they are told apart by what is unusual about the member
 * that violates the property: a stale read at a sole voter is another bug than one at a leader that has been removed.
 * No single member is to blame for a cluster that is stuck, so there it is what is unusual about the cluster.
 *
 * A long run has many such *circumstances* by chance, and shrinking leaves those that its bug needs. So a shrunk
 * failure covers each run that has at least its circumstances.
 *
 * All of that is a guess, and most bugs with one property look alike. Only the adapter can know, by saying when
 * an open bug is *triggered*. That then takes the place of the circumstances.
 */

import { isSubset, range } from "es-toolkit";

import { hiddenArgument } from "#checker/real-code/protocol/hide-arguments.ts";
import { membershipOps } from "#checker/real-code/run/response-errors.ts";
import { formatKey, keepLetters, type PropertyName } from "#checker/real-code/run/properties.ts";
import type { Run } from "#checker/real-code/run/run.ts";
import type { Schedule } from "#checker/real-code/run/schedule.ts";
import { listStepResponses } from "./differences.ts";
import type { SavedRun } from "./saved-run.ts";

export interface FailureIdentity {
  readonly key: string;
  readonly circumstances: ("soleVoter" | "noVoter" | "stalled" | "memberDown" | "changedMembers")[];
  readonly triggered: readonly string[];
}

export const covers = (general: FailureIdentity, special: FailureIdentity): boolean =>
  matchesKey(general.key, special.key) &&
  (general.triggered.length > 0
    ? isSubset(special.triggered, general.triggered)
    : isSubset(special.circumstances, general.circumstances));

/** What a saved run leaves out matches anything: the arguments of its command, and a place that it does not name. */
export const identifySavedFailure = ({ property, variety, place }: SavedRun): string =>
  formatKey(
    property,
    variety.split(hiddenArgument).map(keepLetters).join(wildcard),
    place ?? wildcard,
  );

/** No key of a run has this. */
const wildcard = "\n";

export function matchesKey(pattern: string, key: string): boolean {
  const [first, ...parts] = pattern.split(wildcard);
  const last = parts.pop();
  if (last === undefined) return pattern === key;
  if (!key.startsWith(first!)) return false;

  let end = first!.length;
  for (const part of parts) {
    const start = key.indexOf(part, end);
    if (start === -1) return false;
    end = start + part.length;
  }
  return key.slice(end).endsWith(last);
}

export function identifyRun({ violation, schedule, states, triggered }: Run): FailureIdentity {
  const { key, property } = violation!;
  const circumstances = listCircumstances(property, schedule, (id) => states[id]!.voters);
  return { key, circumstances, triggered: [...triggered] };
}

/** @param triggered - What a replay has triggered today. A file does not say, so it may be older than the names. */
export function identifySavedRun(
  saved: SavedRun,
  triggered: readonly string[] = [],
): FailureIdentity {
  const reactions = listStepResponses(saved).flat();
  const findVoters = (id: number) =>
    reactions.findLast(({ member }) => member === id)?.after.voters;
  return {
    key: identifySavedFailure(saved),
    circumstances: listCircumstances(saved.property, saved, findVoters),
    triggered,
  };
}

function listCircumstances(
  property: PropertyName,
  { setup, steps, recovery }: Schedule,
  findVoters: (member: number) => readonly number[] | undefined,
): FailureIdentity["circumstances"] {
  const circumstances: FailureIdentity["circumstances"] = [];
  if (recovery !== undefined) {
    if (recovery.down.length > 0) circumstances.push("memberDown");
    if (recovery.tasks.includes("change") || steps.some(({ op }) => membershipOps.includes(op)))
      circumstances.push("changedMembers");
    return circumstances;
  }

  const member = steps.at(-1)?.member;
  if (member === undefined || property === "NoPanic") return [];
  const voters = findVoters(member) ?? range(1, setup.voters + 1);
  if (!voters.includes(member)) circumstances.push("noVoter");
  else if (voters.length === 1) circumstances.push("soleVoter");

  const last = steps.findLast(
    (step) => step.member === member && ["stall", "sync", "restart"].includes(step.op),
  );
  if (last?.op === "stall") circumstances.push("stalled");
  return circumstances;
}
