/**
 * Migrates a trace of an earlier format version to the current one, so that users' saved traces still
 * replay. For example, version 4 counted steps from 0, and version 5 counts them from 1.
 *
 * The file has not been validated yet. Whatever is malformed is therefore left as it is, for the schema
 * to report.
 */

import { isPlainObject, mapKeys, mapValues, omit } from "es-toolkit";

type Fields = Record<string, unknown>;

/**
 * Migrates a trace, and returns any other value unchanged. The caller must still add message IDs to one
 * of version 3.
 */
export function upgradeTrace(json: unknown): unknown {
  if (!isPlainObject(json)) return json;
  if (json["version"] === 3) return pinReleases(upgradeVersion4(upgradeVersion3(json)));
  return pinReleases(json["version"] === 4 ? upgradeVersion4(json) : json);
}

/**
 * Gives an old trace of "etcd-3.5" the name of an exact patch release. That name stands for the latest
 * patch, and 3.5.36 changed a rule. A trace without that rule would now be rejected for misusing a
 * built-in name.
 */
function pinReleases(trace: Fields): Fields {
  const pinned = pinRelease(trace, "variant");
  if (!isPlainObject(trace["rollout"])) return pinned;
  const pinEnd = (end: unknown): unknown => mapObject(end, (named) => pinRelease(named, "name"));
  return { ...pinned, rollout: mapValues(trace["rollout"], pinEnd) };
}

function pinRelease(named: Fields, field: "variant" | "name"): Fields {
  const { [field]: name, rules } = named;
  if (typeof name !== "string" || !isPlainObject(rules) || "removedLeaderRead" in rules)
    return named;
  return { ...named, [field]: name.replace(/^etcd-3\.5(?=(\+[\w-]+)*$)/, "etcd-3.5.33") };
}

/** Version 3 wrote `"bug": null` where version 4 omits the field. */
const upgradeVersion3 = (trace: Fields): Fields => ({
  ...trace,
  rules: mapObject(trace["rules"], (rules) =>
    rules["bug"] === null ? omit(rules, ["bug"]) : rules,
  ),
});

/**
 * Version 4 counted steps from 0. Its events lack some fields, so we drop them. They are derived again
 * when needed.
 */
function upgradeVersion4({ events, ...trace }: Fields): Fields {
  const upgraded: Fields = {
    ...trace,
    version: 5,
    claim: mapObject(trace["claim"], upgradeClaim),
    steps: mapObjects(trace["steps"], upgradeStep),
  };
  if ("history" in trace)
    upgraded["history"] = mapObject(trace["history"], (history) => ({
      ...history,
      lines: mapObjects(history["lines"], renumberStep),
    }));
  return endWithCycle(upgraded);
}

function upgradeClaim(claim: Fields): Fields {
  const wasRenamed = claim["property"] === "TransferSucceeds" && !("propertyFile" in claim);
  return renumberStep(
    wasRenamed ? { ...claim, property: "NoTransferTimeoutOrStaleTarget" } : claim,
  );
}

const upgradeStep = ({ index, ...step }: Fields): Fields => ({
  number: toStepNumber(index),
  ...mapKeys(step, (_, name) => (name === "log" ? "logLines" : name)),
});

/**
 * Removes the second iteration of a lasso's cycle, which version 4 stored. A replay now takes it by
 * itself.
 */
function endWithCycle(trace: Fields): Fields {
  const { claim, steps } = trace;
  if (!isPlainObject(claim) || !isPlainObject(claim["cycle"]) || !Array.isArray(steps))
    return trace;
  const { start, end, ...others } = claim["cycle"] as Fields;
  if (typeof start !== "number" || typeof end !== "number") return trace;

  const hasTwoIterations = steps.length === end + (end - start);
  return {
    ...trace,
    claim: { ...claim, cycle: { firstStep: start + 1, lastStep: end, ...others } },
    steps: hasTwoIterations ? steps.slice(0, end) : steps,
  };
}

const renumberStep = (fields: Fields): Fields =>
  "step" in fields ? { ...fields, step: toStepNumber(fields["step"]) } : fields;

/** Converts a step's index to its number. The index null stood for the initial state. */
function toStepNumber(index: unknown): unknown {
  if (index === null) return 0;
  return typeof index === "number" ? index + 1 : index;
}

const mapObject = (value: unknown, map: (fields: Fields) => Fields): unknown =>
  isPlainObject(value) ? map(value) : value;

const mapObjects = (value: unknown, map: (fields: Fields) => Fields): unknown =>
  Array.isArray(value) ? value.map((item) => mapObject(item, map)) : value;
