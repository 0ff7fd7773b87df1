/**
 * Works out what a search did not check, and why. For example:
 *
 *     snapshots, because the adapter does not support them
 *     ElectionSafety, because no response has "term"
 *
 * Without this list, a search of an adapter that ignores half of its commands would look complete.
 */

import { sumBy } from "es-toolkit";

import { violationOf } from "#checker/real-code/failures/investigate.ts";
import type { OptionalOp } from "#checker/real-code/protocol/schema.ts";
import { riskySituations } from "#checker/real-code/random/effects.ts";
import { createFeatureCheck, removableParts } from "#checker/real-code/random/features.ts";
import {
  fieldsByProperty,
  livenessProperties,
  propertyNames,
  type PropertyName,
} from "#checker/real-code/run/properties.ts";
import type { SearchOptions, TestOutcome } from "#checker/real-code/search/search.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";
import type { TestReport } from "./schema.ts";

type Activity = keyof TestReport["exercised"];

/** The name of each activity that a search counts, and the optional commands that can cause it. */
const activities: Readonly<Record<Activity, { name: string; ops: readonly OptionalOp[] }>> = {
  elections: { name: "elections", ops: [] },
  writes: { name: "writes", ops: [] },
  restarts: { name: "restarts", ops: [] },
  snapshots: { name: "snapshots", ops: ["compact"] },
  reads: { name: "reads", ops: ["read"] },
  membershipChanges: { name: "membership changes", ops: ["add", "remove"] },
  learners: { name: "learners", ops: ["addLearner"] },
  transfers: { name: "leadership transfers", ops: ["transfer"] },
  stalls: { name: "disk stalls", ops: ["stall"] },
  jobs: { name: "background jobs", ops: ["finish"] },
};

const disabledByUser = "which you disabled";
const noStandby = "because --members without --standby leaves no member to add";

/** Groups everything that was not checked by its reason. */
export function listNotChecked(
  result: TestOutcome,
  options: SearchOptions,
): TestReport["notChecked"] {
  const { hello } = result;
  if (hello === null)
    return [{ names: propertyNames, reason: 'because the adapter did not respond to "hello"' }];

  const gaps = [
    ...(Object.keys(activities) as Activity[]).map((activity) => ({
      name: activities[activity].name,
      reason: explainMissingActivity(activity, result, options),
    })),
    ...(["late", "sweep", "random"] as const).map((part) => ({
      name: removableParts[part],
      reason: options.without.includes(part) ? disabledByUser : null,
    })),
    {
      name: "additions of new members",
      reason: hello.ops?.includes("add") && lacksStandby(options) ? noStandby : null,
    },
    ...propertyNames.map((name) => ({
      name,
      reason: explainMissingProperty(name, result, options),
    })),
    {
      name: "recovery after one of two voters removes itself",
      reason: hello.limits?.includes("two-voters")
        ? 'which the adapter declares as a known limitation ("two-voters" in its "limits")'
        : null,
    },
  ];

  const byReason = Map.groupBy(gaps, ({ reason }) => reason);
  return [...byReason].flatMap(([reason, group]) =>
    reason === null ? [] : [{ names: group.map(({ name }) => name), reason }],
  );
}

/** Returns why a search has not checked a property, or null if it has. */
export function explainMissingProperty(
  name: PropertyName,
  { hello, statistics, failures }: TestOutcome,
  { skip, maxRounds }: SearchOptions,
): string | null {
  if (skip.includes(name)) return disabledByUser;
  if (failures.some((failure) => violationOf(failure).property === name)) return null;
  if (name === "ElectionRounds" && maxRounds === undefined) return null;
  if (name === "CommittedOnMajority" && hello?.limits?.includes("own-quorums"))
    return "because the library has its own quorums";
  if (name === "ClientsGetAnswers" && !hello?.answers?.length)
    return 'because the response to "hello" has no "answers"';

  const missing = fieldsByProperty[name].find((field) => !statistics.fields.has(field));
  if (missing !== undefined) return `because no response has "${missing}"`;
  const needsRecovery = livenessProperties.includes(name) || name === "ElectionRounds";
  return needsRecovery && statistics.recoveries.runs === 0 ? "because no run has recovered" : null;
}

function explainMissingActivity(
  activity: Activity,
  { hello, statistics }: TestOutcome,
  options: SearchOptions,
): string | null {
  if (activity === "restarts" && statistics.hasIdleRestarts) return "which changed nothing";
  if (statistics.exercised[activity] > 0) return null;

  const { ops } = activities[activity];
  const supported = ops.filter((op) => hello?.ops?.includes(op));
  if (ops.length > 0 && supported.length === 0) return 'which the adapter does not list in "ops"';

  const features = activity === "restarts" ? (["restart"] as const) : supported;
  const isEnabled = createFeatureCheck(hello!, options.without);
  if (features.length > 0 && !features.some(isEnabled)) return disabledByUser;

  // A voter can also become a learner by being demoted.
  if (activity === "learners" && lacksStandby(options) && !hello?.ops?.includes("demote"))
    return noStandby;
  const needsPeer = ["membershipChanges", "learners", "transfers"].includes(activity);
  if (needsPeer && !allowsPeers(options)) return "because --members allows only one member";

  // The search cannot ask for a background job. It can only end one that the library has started.
  if (ops.length === 0 || activity === "jobs") return "which no response showed";
  const requests = sumBy(ops, (op) => statistics.commandsByOp.get(op) ?? 0);
  if (requests === 0) return "which the search did not request before it ended";
  return `which no response showed after ${formatCountWithNoun(requests, "request")}`;
}

/**
 * Lists the risky situations that the search could have reached and seen, each with its count. For
 * the others, `listNotChecked` names the command or the field that is missing.
 */
export function listPossibleSituations(
  { hello, statistics }: TestOutcome,
  options: SearchOptions,
): TestReport["situations"] {
  if (hello === null) return [];
  const isEnabled = createFeatureCheck(hello, options.without);
  return riskySituations.flatMap(({ name, needs = [], field, isLocal }, i) => {
    const isVisible = field === undefined || statistics.fields.has(field);
    const isPossible = needs.every(isEnabled) && (isLocal || allowsPeers(options));
    return isVisible && isPossible ? [{ name, count: statistics.situations[i]! }] : [];
  });
}

const lacksStandby = ({ members, standby }: SearchOptions): boolean =>
  members !== undefined && !standby;

const allowsPeers = (options: SearchOptions): boolean =>
  !lacksStandby(options) || options.members!.some((size) => size > 1);
