/** Checks one scenario with the core's exhaustive searches: no plan, no proof, no sample and no time limit. */

import { groupBy, isString } from "es-toolkit";

import { checkModel } from "#checker/core/check-model.ts";
import { invariantSearch } from "#checker/core/exhaustive/invariants/invariant-search.ts";
import { defineProgressSearch } from "#checker/core/exhaustive/progress/progress-search.ts";
import { userLivenessSearch } from "#checker/core/exhaustive/progress/user-liveness.ts";
import type { Limits } from "#checker/core/explore/limits.ts";
import { isViolated, listReasons, type Finding } from "#checker/core/findings/finding.ts";
import type { Method, Problem } from "#checker/core/findings/method.ts";
import { describeReason } from "#checker/core/findings/reasons.ts";
import type { UserProperty } from "#checker/core/properties/user-code/user-property.ts";
import { listAllInvariants } from "#checker/core/variant-steps/loaded-module.ts";
import { toVariant, type ModelConfig } from "#checker/library/arguments.ts";
import { findProperties, parseUserProperty } from "#checker/model-check/options/property-files.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { ensureVariantModuleLoaded } from "#checker/model-check/modules/loading/load.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { Trace } from "#traces/format/documents.ts";

interface CoreOptions {
  readonly limits?: Limits;
  /** Takes the place of the exhaustive searches. */
  readonly methods?: readonly Method[];
  readonly foldsStates?: boolean;
}

/** Returns a finding and a verdict for each property, in order, and the traces by the names of the properties. */
export async function checkCore(
  model: ModelConfig | ModelSetup,
  asked: readonly (string | UserProperty)[],
  { limits, foldsStates = false, ...strategy }: CoreOptions = {},
) {
  const setup = "searchConfig" in model ? model : buildModel(toVariant(model.variant), model);
  ensureVariantModuleLoaded(setup.variant);
  const properties = asked.flatMap((each) =>
    isString(each) ? findProperties([each], setup.variant) : parseUserProperty(each, each.name),
  );
  const writeInvariants = listAllInvariants(setup.variant).map(({ name }) => name);
  const task = { scope: { kind: "scenario" }, setup, properties };
  const methods = [
    invariantSearch,
    defineProgressSearch({ writeInvariants, foldsStates }),
    userLivenessSearch,
  ];
  const { conclusions, runs } = await checkModel(task, limits, { methods, ...strategy });
  const findings = conclusions.slice(0, properties.length).map(({ finding }) => finding);

  const traces: Record<string, Trace> = {};
  for (const { property, trace } of findings) if (trace) traces[property.name] = trace;
  return { findings, verdicts: findings.map(({ verdict }) => verdict), traces, runs };
}

/** Describes a violation, or says why there is no answer. */
export const explainFinding = (finding: Finding): string =>
  isViolated(finding) ? finding.violation : listReasons(finding).map(describeReason).join("; ");

/** Lists the properties of each run that a method would get if it were the only one. */
export const listGroups = (method: Method, task: Problem) =>
  Object.values(
    groupBy(task.properties.filter(method.accepts), (each) => method.nameGroup?.(each) ?? ""),
  );
