/** Finds a smaller question that will be answered, after a limit has stopped a check. */

import { pick, pickBy } from "es-toolkit";

import { listUncoveredFeatures } from "../../model/cluster/features.ts";
import { mayTermsDiverge } from "../../model/reductions/applicability.ts";
import type { ModelOptions } from "../../traces/format/options.ts";
import { findProperty } from "../properties/properties.ts";
import type { Property } from "../properties/properties.ts";
import { UsageError } from "../usage-error.ts";
import type { Question } from "../methods/method.ts";
import { resolveQuestions } from "./questions.ts";

/**
 * Removes every option that enlarges the search. Whether a proof succeeds, or what one more fault
 * costs, cannot be predicted, so nothing in between is suggested.
 *
 * @returns The remaining options, or null unless the exact search then takes only seconds.
 */
export function narrowOptions(
  variant: string,
  given: ModelOptions,
  properties: readonly Property[],
): ModelOptions | null {
  // The cost of a user's property is unknown.
  if (properties.some(({ name }) => findProperty(name) === null)) return null;
  const { members = Infinity, electionTick = Infinity } = given;
  const options = {
    ...pick(given, ["scenario", "preVote", "heartbeatInterval", "seed"]),
    ...pickBy({ members }, (count) => count < 3),
    ...pickBy({ electionTick }, (ticks) => ticks < 5),
  };
  try {
    return resolveQuestions(variant, options, properties).every(isSmall) ? options : null;
  } catch (error) {
    if (error instanceof UsageError) return null;
    throw error;
  }
}

const isSmall = (question: Question): boolean =>
  question.setup.variant.rules.module === undefined &&
  isBriefQuestion(question) &&
  (question.scope.kind !== "scenario" || !mayTermsDiverge(question.setup.scenario));

/** Tests whether a question is expected to take only seconds. This affects no verdict. */
export function isBriefQuestion({ scope, setup }: Question): boolean {
  const { members, electionTick } = setup.scenario;
  if (members > 3 || scope.kind !== "scenario") return members <= 3;
  const harmless = ["module", "membership", "memberOverrides", "staleProgress"] as const;
  const isFaultless = listUncoveredFeatures(setup, harmless).length === 0;
  return isFaultless && electionTick <= 5 && setup.searchConfig.network.skew === 1;
}
