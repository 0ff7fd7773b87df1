/** Validates logs against a named variant, or finds the variant that matches them best. */

import { etcdVariants } from "../../model/cluster/variants.ts";
import type { LogValidationReport } from "../../traces/format/documents.ts";
import type { LogHistory } from "../../traces/logs/history/history.ts";
import { inferElectionTick, validateHistory, rankLikelyVariants } from "./validate.ts";
import { resolveVariant } from "../check/setup.ts";
import { UsageError } from "../usage-error.ts";
import { assertNotVariantModule } from "../variants/load.ts";

/**
 * Validates the logs against the given variant or, for "auto", against the best-matching of the
 * variants that may have written them. The report also lists the other variants that match at least
 * as well.
 */
export function validateLogsAgainstVariants(
  history: LogHistory,
  { variant, electionTick }: { readonly variant: string; readonly electionTick?: number },
  isTimeUp: () => boolean,
): LogValidationReport {
  const ticks = electionTick ?? inferElectionTick(history);
  const validateAs = (name: string): VariantValidation =>
    validateHistory(
      history,
      { variant: assertNotVariantModule(resolveVariant(name), "validate"), electionTick: ticks },
      isTimeUp,
    );
  const validations = (variant === "auto" ? rankLikelyVariants(history) : [variant]).map(
    validateAs,
  );
  const [found] = validations.toSorted((a, b) => scoreValidation(b) - scoreValidation(a));
  if (found === undefined) throw new Error("there is no variant to validate against");
  if (found.lines.raft === 0) {
    throw new UsageError(
      "the logs do not contain any Raft lines about terms, votes or leaders, so there is nothing to validate. " +
        "Provide info-level logs that include a restart or an election.",
    );
  }
  const others = etcdVariants.filter(({ name }) => name !== found.variant && !isTimeUp());
  const otherConformingVariants = others.filter(({ name }) =>
    explainsAsWell(validateAs(name), found),
  );
  return { ...found, otherConformingVariants: otherConformingVariants.map(({ name }) => name) };
}

type VariantValidation = Omit<LogValidationReport, "otherConformingVariants">;

/** Scores a validation. The best score, 0, means that all lines match and none is missing. */
const scoreValidation = ({ verdict, lines }: VariantValidation): number =>
  verdict === "conforming" ? -lines.missing : lines.matched - 2 * lines.raft;

/**
 * Tests whether the logs also conform to the variant of `other`, without assuming more missing
 * lines than `found` does.
 */
const explainsAsWell = (other: VariantValidation, found: VariantValidation): boolean =>
  other.verdict === "conforming" &&
  (found.verdict !== "conforming" || scoreValidation(other) >= scoreValidation(found));
