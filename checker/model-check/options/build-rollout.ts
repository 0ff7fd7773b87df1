/**
 * Builds the variant for a rolling upgrade, as in `check etcd-3.6 --from etcd-3.5`. Each member of
 * that variant runs either the old or the new version (see modules/loading/join-variants.ts).
 *
 * Some differences cannot be mixed in one cluster, because the model applies them outside a
 * member's step. Such an upgrade is rejected, since the check would not cover what the user asked
 * for.
 */

import { isEqual } from "es-toolkit";

import { joinRules } from "#checker/model-check/modules/loading/join-variants.ts";
import { loadVariant } from "#checker/model-check/modules/loading/load.ts";
import { versionField } from "#model/cluster/variants/upgrades.ts";
import { findModule } from "#model/cluster/variants/variant-modules.ts";
import type { RaftVariant, Release } from "#model/cluster/variants/variants.ts";
import { mayLoseWrites } from "#model/raft/disk.ts";
import { allowsJointChanges, listDifferingRules } from "#model/raft/rules.ts";
import { formatList } from "#traces/util/format.ts";
import { UsageError } from "#traces/util/usage-error.ts";

/** @throws UsageError if the variants are equal, or differ in something that all members must share. */
export function buildRollout(from: RaftVariant, to: RaftVariant): RaftVariant {
  const problem = findProblem(from, to);
  if (problem !== null) throw new UsageError(`--from ${from.name}: ${problem}.`);

  // Two versions of one file have the same name.
  const rollout = {
    from: from.name === to.name ? { ...from, name: `old-${from.name}` } : from,
    to,
  };
  return loadVariant({
    name: `${rollout.from.name}-to-${to.name}`,
    description: `the rolling upgrade from ${rollout.from.name} to ${to.name}`,
    rules: joinRules(rollout),
    // Use the earlier release, so that the searches skip the features that the model lacks for it.
    release: selectEarlier(from.release, to.release),
    base: to,
    rollout,
  });
}

const mixedTimersAdvice =
  "A rolling upgrade cannot change timers. To check a mix of timers, leave out --from and give some members their own, as in --election-timeout 5s --set mn-1.election-timeout=1s";

/**
 * The rules that the model applies outside a member's step, where it does not know the member's
 * version. All members follow the new variant in these, and the output says so (see
 * rollout-lines.ts). Each text completes "how members …".
 */
const sharedRuleDescriptions: Partial<Record<string, string>> = {
  restartTicks: "advance their timers after a restart",
  repeatedRead: "retry reads",
};

function findProblem(from: RaftVariant, to: RaftVariant): string | null {
  const differing = listDifferingRules(from.rules, to.rules);
  if (differing.length === 0 && from.rules.module === to.rules.module)
    return `${to.name} has the same rules, so there is nothing to roll out. ${mixedTimersAdvice}`;

  const sharedBehaviors = differing.flatMap((name) => sharedRuleDescriptions[name] ?? []);
  if (sharedBehaviors.length === differing.length && from.rules.module === to.rules.module)
    return `the variants differ only in how members ${formatList(sharedBehaviors)}, which a rolling upgrade cannot mix. Check each by itself`;

  // A module may rely on the timer advance, as a lease does. It would be blamed for a violation
  // that the other variant's setting causes.
  if (differing.includes("restartTicks") && (from.rules.module ?? to.rules.module) !== undefined)
    return "all members must advance their timers after a restart in the same way, if one of them runs a module. Give +no-tick-advance to both variants";

  const withDisk = [from, to].find(({ rules }) => mayLoseWrites(rules));
  if (withDisk !== undefined)
    return `a rolling upgrade has no power losses, so it cannot model the storage or fsync of ${withDisk.name}. Check that variant by itself, and the upgrade without that setting`;

  const changesMembershipRules =
    differing.includes("changeCounts") ||
    allowsJointChanges(from.rules) !== allowsJointChanges(to.rules);
  if (changesMembershipRules)
    return "all members must make membership changes in the same way. Give +joint or +append-time to both variants or to neither";

  const [old, newer] = [findModule(from.rules), findModule(to.rules)];
  const input = Object.keys(old?.inputs ?? {}).find(
    (name) => newer?.inputs?.[name] && !isEqual(old?.inputs?.[name], newer.inputs[name]),
  );
  if (input !== undefined)
    return `the variants declare the input ${input} differently. Give it another name in one of them`;
  if (versionField in { ...old?.own, ...newer?.own })
    return `a rolling upgrade needs the field own.${versionField} for itself. Give the module's another name`;
  return null;
}

function selectEarlier(a: Release | undefined, b: Release | undefined): Release | undefined {
  // A release without a patch number stands for the latest patch, so it sorts last.
  if (a === undefined || b === undefined) return a ?? b;
  const format = ({ minor, patch = 999 }: Release) => `${minor}.${patch}`;
  return format(a).localeCompare(format(b), "en", { numeric: true }) < 0 ? a : b;
}
