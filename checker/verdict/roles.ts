/** Says how much depends on a task. The suite gives each task its role. */

import { isAboutSafety, type PropertyResult } from "./result.ts";

interface Duties {
  /** If not, it may give up once it has reached its size, and the check can still pass. */
  readonly mustDecide: boolean;
  /** Which of its results count towards the answer. The others are only shown. */
  readonly counts: (result: PropertyResult) => boolean;
}

const always = () => true;
const never = () => false;
const ifRefuted = ({ verdict }: PropertyResult) => verdict === "violated" || verdict === "unknown";

// prettier-ignore
const duties = {
  /** A search that has to finish. */
  required:     { mustDecide: true,  counts: always },
  /** One that does not, such as a random search or a proof. */
  attempt:      { mustDecide: false, counts: always },
  /** It has to finish, but its "holds" is about something else, such as a rollout's new variant by itself. */
  prerequisite: { mustDecide: true,  counts: ifRefuted },
  /** An attempt at something else, or at only some of the executions that were asked about. */
  refuter:      { mustDecide: false, counts: ifRefuted },
  /** The comparison of a change with its base. A panic in it counts like any other. */
  advice:       { mustDecide: false, counts: isAboutSafety },
  /** A search of the base, which neither excuses a violation nor adds one. */
  baseline:     { mustDecide: false, counts: never },
  /** A proof that was not asked for, and runs only to subsume its fallbacks. */
  shortcut:     { mustDecide: false, counts: never },
} as const satisfies Record<string, Duties>;

export type TaskRole = keyof typeof duties;

export const mustDecide = (role: TaskRole): boolean => duties[role].mustDecide;

export const countsForVerdict = (role: TaskRole, result: PropertyResult): boolean =>
  duties[role].counts(result);

/** Tests whether the results of a proof, or of another attempt, let a check pass without its fallbacks. */
export const subsumesFallbacks = (results: readonly PropertyResult[]): boolean =>
  results.length > 0 &&
  results.every(({ verdict }) => verdict === "holds" || verdict === "vacuous");
