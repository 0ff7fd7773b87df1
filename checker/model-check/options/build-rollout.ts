/** Builds the variant that `check NEW --from OLD` checks, and refuses the changes that it cannot model. */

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
    // The searches then leave out what the model lacks of an early release.
    release: selectEarlier(from.release, to.release),
    base: to,
    rollout,
  });
}

const mixedTimersAdvice =
  "A rolling upgrade cannot change timers. To check a mix of timers, leave out --from and give some members their own, as in --election-timeout 5s --set mn-1.election-timeout=1s";

/**
 * The model reads these rules of the server outside a member's step, where it does not know its version. So all
 * members follow the new variant in them, and a note of rollout-lines.ts says so.
 */
const sharedRules: Partial<Record<string, string>> = {
  restartTicks: "advance their timers after a restart",
  repeatedRead: "retry reads",
};

function findProblem(from: RaftVariant, to: RaftVariant): string | null {
  const differing = listDifferingRules(from.rules, to.rules);
  if (differing.length === 0 && from.rules.module === to.rules.module)
    return `${to.name} has the same rules, so there is nothing to roll out. ${mixedTimersAdvice}`;

  const habits = differing.flatMap((name) => sharedRules[name] ?? []);
  if (habits.length === differing.length && from.rules.module === to.rules.module)
    return `the variants differ only in how members ${formatList(habits)}, which a rolling upgrade cannot mix. Check each by itself`;

  // A module may rely on that rule, as a lease does, and would be blamed for what the other variant's causes.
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

  const [old, next] = [findModule(from.rules), findModule(to.rules)];
  const input = Object.keys(old?.inputs ?? {}).find(
    (name) => next?.inputs?.[name] && !isEqual(old?.inputs?.[name], next.inputs[name]),
  );
  if (input !== undefined)
    return `the variants declare the input ${input} differently. Give it another name in one of them`;
  if (versionField in { ...old?.own, ...next?.own })
    return `a rolling upgrade needs the field own.${versionField} for itself. Give the module's another name`;
  return null;
}

function selectEarlier(a: Release | undefined, b: Release | undefined): Release | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  const format = ({ minor, patch = 999 }: Release) => `${minor}.${patch}`;
  return format(a).localeCompare(format(b), "en", { numeric: true }) < 0 ? a : b;
}
