/** Converts hand-written variant and scenario files from format version 1 to version 2. */

import { isPlainObject, mapValues } from "es-toolkit";

type JsonObject = Record<string, unknown>;

const renamedFields = new Map([
  ["says", "description"],
  ["loose", "flappingLinks"],
  ["endless", "unlimitedFaults"],
  ["ownRules", "memberOverrides"],
  ["stallTicks", "pauseTicks"],
  ["cuts", "partitions"],
  ["repeats", "readRetries"],
  ["changeCounts", "changeTakesEffect"],
  ["commitNews", "commitUpdate"],
  ["followersTimer", "followerTimer"],
  ["lateRefusal", "staleRejection"],
  ["refusalHint", "rejectionHint"],
  ["refusedAppend", "rejectedAppend"],
]);

const renamedRuleValues = new Map<unknown, string>([
  ["asksFirst", "preCampaigns"],
  ["ifItMoves", "ifCommitAdvances"],
  ["onceLogGoesOn", "onceLogConnects"],
  ["runsOn", "freeRunning"],
  ["sleepsUntilAsked", "hibernatesUntilVoteRequest"],
  ["sleepsUntilLed", "hibernatesUntilLeaderMessage"],
]);

/**
 * Converts a version 1 variant name. For example, "etcd-3.5-prevote" becomes "etcd-3.5+no-prevote".
 */
export function upgradeLegacyVariantName(name: string): string {
  return name.replace(/(?<=\d)-(prevote|check-quorum)/, "+no-$1");
}

/** Returns the version 2 name of a version 1 field, or undefined if it was not renamed. */
export function upgradeLegacyFieldName(name: string): string | undefined {
  return renamedFields.get(name);
}

/** Upgrades a parsed version 1 variant or scenario file. Any other value is returned unchanged. */
export function upgradeVersion1File(value: unknown): unknown {
  if (!isPlainObject(value) || value["version"] !== 1) return value;
  if (value["format"] !== "quorate-variant" && value["format"] !== "quorate-scenario") return value;
  const file: JsonObject = { ...renameFields(value), version: 2 };
  const { extends: base, budgets, cluster, rules, memberOverrides } = file;
  if (typeof base === "string") file["extends"] = upgradeLegacyVariantName(base);
  if (isPlainObject(budgets)) file["budgets"] = renameFields(budgets);
  if (rules !== undefined) file["rules"] = upgradeRules(rules);
  if (isPlainObject(memberOverrides))
    file["memberOverrides"] = mapValues(memberOverrides, upgradeRules);
  if (Array.isArray(cluster)) {
    file["cluster"] = cluster.map((member: unknown) =>
      isPlainObject(member) && member["condition"] === "cut"
        ? { ...member, condition: "isolated" }
        : member,
    );
  }
  return file;
}

function upgradeRules(rules: unknown): unknown {
  if (!isPlainObject(rules)) return rules;
  return mapValues(renameFields(rules), (value) => renamedRuleValues.get(value) ?? value);
}

/**
 * Renames version 1 fields. If an object has both the old and the new name, both are kept, so that
 * schema validation rejects it.
 */
function renameFields(object: JsonObject): JsonObject {
  return Object.fromEntries(
    Object.entries(object).map(([name, value]) => {
      const current = upgradeLegacyFieldName(name) ?? name;
      return [current in object ? name : current, value];
    }),
  );
}
