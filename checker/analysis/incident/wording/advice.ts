/**
 * Describes a change of settings in two parts. The fix says what to change, and stands at the top of
 * the report. The steps say how to apply it safely:
 *
 *     Fix  Enable PreVote, so that a member raises its term only if it could win.
 *          Set --pre-vote on every member.
 *
 *     2. Restart one member at a time with --pre-vote, and the leader last.
 *     3. Before each restart, wait until every member is healthy, …
 *
 * Applying a change can do more harm than the outage did. For example, the first member that restarts
 * with shorter timers and without PreVote can block all elections. So advice.test.ts model-checks the
 * intermediate states of each {@link AdvisedChange}, and safeguards.test.ts requires each precaution in
 * these texts.
 *
 * For the other requirements of an upgrade, we point to etcd's own guides, which change with each
 * release.
 */

import { findVariant } from "#checker/analysis/incident/explain/models.ts";
import type { IncidentReport } from "#checker/analysis/incident/schema.ts";
import { findImpliedBugFix } from "#model/cluster/variants/releases.ts";
import { formatList } from "#traces/util/format.ts";

export type AdvisedChange =
  /** `enabled` lists the members that have PreVote when the logs end. */
  | {
      readonly kind: "preVote";
      readonly mayNeedUpgrade: boolean;
      readonly enabled: readonly string[];
    }
  | { readonly kind: "longerTimers"; readonly member: string }
  | { readonly kind: "upgrade" | "equalTimers" | "defaultTimers" };

/**
 * Says who has no leader when the logs end. The steps require a healthy cluster, so they cannot begin
 * until that is resolved.
 */
export type MissingLeader =
  /** This member keeps the cluster without a leader, until it restarts with the change. */
  | { readonly kind: "blocked"; readonly member: string }
  | { readonly kind: "cluster" }
  /** The cluster may serve without these members, so the reader may take it for healthy. */
  | { readonly kind: "members"; readonly members: readonly string[] };

export type Advice = Pick<IncidentReport, "fixes" | "steps">;

/**
 * Says what to change, and how. What is urgent becomes a second paragraph of the fix.
 *
 * @param changes - One change, or one of PreVote and one of the timers, in the order in which to make them.
 * @param first - The members to restart before the others.
 */
export function describeChanges(
  changes: readonly AdvisedChange[],
  first: readonly string[] = [],
  missingLeader: MissingLeader | null = null,
): Advice {
  const fix = changes.map(describeChange).join(" ");
  const restarts = changes.flatMap((change) => listSteps(change, changes, first));
  const steps = changes.every(({ kind }) => kind === "upgrade")
    ? restarts
    : [whereToSet, ...restarts];
  if (missingLeader === null) return { fixes: [fix], steps };
  return {
    fixes: [fix, describeUrgentAdvice(missingLeader)],
    steps: [describePrecondition(missingLeader), ...steps],
  };
}

/**
 * This step comes first because a mistake is easy: an ignored flag changes nothing, and a rejected one
 * keeps the member down.
 */
const whereToSet =
  "Make the change where the member is configured today: in flags, in ETCD_ variables or in its --config-file. etcd ignores flags if it has a config file, and does not start if a flag repeats a variable.";

export const upgradeGuideUrl = "https://etcd.io/docs/latest/upgrades/";

const sameTimers = "the same --heartbeat-interval and --election-timeout";

function describeChange(change: AdvisedChange): string {
  const purpose = "Enable PreVote, so that a member raises its term only if it could win.";
  switch (change.kind) {
    case "preVote": {
      const { enabled, mayNeedUpgrade } = change;
      const condition = mayNeedUpgrade ? ", which needs etcd 3.4 or later" : "";
      if (enabled.length === 0) return `${purpose} Set --pre-vote on every member${condition}.`;
      return `PreVote lets a member raise its term only if it could win, and is already enabled on ${formatList(enabled)}. Make sure that every other member has --pre-vote too${condition}.`;
    }
    case "upgrade":
      return `${purpose} That needs an upgrade: it is the default since etcd 3.5.`;
    case "longerTimers":
      return `Give ${change.member} ${sameTimers} as the others.`;
    case "equalTimers":
      return `Once every member has PreVote, and no sooner, give them all ${sameTimers}.`;
    case "defaultTimers":
      return "etcd's default timers would shorten such an outage, but not prevent it. With them, a slow disk or network causes a needless election sooner.";
  }
}

function describeUrgentAdvice(missing: MissingLeader): string {
  switch (missing.kind) {
    case "blocked":
      return `If the cluster still has no stable leader, restart ${missing.member} with the change as soon as all members run and can reach each other.`;
    case "cluster":
      return `${describePrecondition(missing)} The logs do not show which step would bring one back.`;
    case "members":
      return describePrecondition(missing);
  }
}

/** The steps begin with this, because someone who follows the list may not have read the fix. */
function describePrecondition(missing: MissingLeader): string {
  switch (missing.kind) {
    case "blocked":
      return `These steps apply once there is a leader. Until then, restart only ${missing.member}, as the fix says.`;
    case "cluster":
      return "Begin only when the cluster has a leader again.";
    case "members":
      return `Begin only when ${formatList(missing.members)} ${missing.members.length === 1 ? "has" : "have"} a leader again.`;
  }
}

const untilHealthy =
  "until every member is healthy, has the leader's log, and has heard from it again";

/**
 * The order and the wait are those that `check --from` searches. A restart while another member is partitioned
 * takes the quorum away, and a mixture of old and new members keeps the fault.
 *
 * @param all - The changes that are advised together, including this one.
 */
function listSteps(
  change: AdvisedChange,
  all: readonly AdvisedChange[],
  first: readonly string[],
): string[] {
  const isOnlyChange = all.length === 1;
  const order =
    first.length === 0
      ? ", and the leader last"
      : `. Begin with ${formatList(first)}, and end with the leader`;
  const wait = `Before each restart, wait ${untilHealthy}.`;
  const finishPreVote =
    "Until every member has PreVote, a restart can still cause such an outage, so do not stop halfway.";
  const changeTimers = [
    `Restart one member at a time with the new timers${order}.`,
    wait,
    "Do not stop halfway.",
  ];

  switch (change.kind) {
    case "preVote": {
      const canSkip = change.enabled.length > 0 && all.every(({ kind }) => kind !== "longerTimers");
      const skip = canSkip ? " Skip those that have it." : "";
      const steps = [
        `Restart one member at a time with --pre-vote${order}.${skip}`,
        wait,
        finishPreVote,
      ];
      if (!change.mayNeedUpgrade) return steps;
      return [
        `Make sure that every member runs etcd 3.4 or later. To upgrade, follow ${upgradeGuideUrl}`,
        ...steps,
      ];
    }
    case "upgrade":
      return [
        `Upgrade one minor release at a time, from its latest patch. Follow etcd's guide, which rules out some rolling upgrades, as to 3.5 with auth enabled: ${upgradeGuideUrl}`,
        `In a rolling upgrade, restart one member at a time${order}.`,
        wait,
        `${finishPreVote} etcd 3.4 has it only with --pre-vote.`,
        describeLastRelease(),
      ];
    case "longerTimers":
      if (isOnlyChange)
        return [`Wait ${untilHealthy}.`, `Restart ${change.member} with the new timers.`];
      return [
        `Set the new timers of ${change.member}, so that its first restart below applies them.`,
      ];
    case "equalTimers":
      if (isOnlyChange) return ["Make sure that every member has PreVote.", ...changeTimers];
      return [
        "Only when every member has PreVote, restart them all again with the new timers. Keep the same order and the same wait, and do not stop halfway.",
      ];
    case "defaultTimers":
      return changeTimers;
  }
}

function describeLastRelease(): string {
  const patches = formatList(["3.4", "3.5", "3.6"].map(findSoundPatch));
  return `End on the latest patch of a release that etcd still supports. Patches before ${patches} can serve stale reads.`;
}

/** Returns the first patch release with the last known fix. Earlier ones can serve a stale read. */
const findSoundPatch = (version: string): string =>
  findImpliedBugFix(findVariant({ version, preVote: null, tickAdvance: null }))!.fixedIn;
