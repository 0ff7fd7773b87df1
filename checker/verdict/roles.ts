/**
 * Defines how much each task counts toward the verdict of a check. The suite gives each task a
 * _role_.
 *
 * For example, an exhaustive search of a small scenario is `required`: if it cannot finish, the
 * check is UNKNOWN. A random search is an `attempt`: it can never cover everything, so the check
 * may pass once it has taken its steps without finding a violation.
 */

import { isAboutSafety, type PropertyResult } from "./result.ts";

interface RolePolicy {
  /**
   * Whether the task must decide its properties. If not, it may stop at its size limit, and the
   * check can still pass.
   */
  readonly mustDecide: boolean;
  /**
   * Tests whether a result of the task counts toward the verdict. The other results are only
   * displayed.
   */
  readonly counts: (result: PropertyResult) => boolean;
}

const always = () => true;
const never = () => false;
const isViolatedOrUnknown = ({ verdict }: PropertyResult) =>
  verdict === "violated" || verdict === "unknown";

// prettier-ignore
const policies = {
  /** A search that has to finish. */
  required:     { mustDecide: true,  counts: always },
  /** A search that need not finish, such as a random search or a proof. */
  attempt:      { mustDecide: false, counts: always },
  /**
   * A search that has to finish, but whose "holds" is about something else, such as the new variant
   * of a rolling upgrade by itself.
   */
  prerequisite: { mustDecide: true,  counts: isViolatedOrUnknown },
  /**
   * A search that only looks for bugs, because it covers something else or only some of the
   * requested executions.
   */
  refuter:      { mustDecide: false, counts: isViolatedOrUnknown },
  /**
   * The comparison of a modified variant with its base. Only a safety violation in it counts, such
   * as a panic.
   */
  advice:       { mustDecide: false, counts: isAboutSafety },
  /**
   * A search of the base variant. Its results explain a violation, but neither excuse nor add one.
   */
  baseline:     { mustDecide: false, counts: never },
  /**
   * A proof that was not requested. It runs only because, if it succeeds, slower searches can be
   * skipped.
   */
  shortcut:     { mustDecide: false, counts: never },
} as const satisfies Record<string, RolePolicy>;

export type TaskRole = keyof typeof policies;

export const mustDecide = (role: TaskRole): boolean => policies[role].mustDecide;

export const countsForVerdict = (role: TaskRole, result: PropertyResult): boolean =>
  policies[role].counts(result);

/**
 * Tests whether the results of a proof or another attempt make its _fallbacks_ unnecessary: the
 * searches that would run if it failed.
 */
export const subsumesFallbacks = (results: readonly PropertyResult[]): boolean =>
  results.length > 0 &&
  results.every(({ verdict }) => verdict === "holds" || verdict === "vacuous");
