/**
 * Decides whether two failing runs show the same bug.
 *
 * A maintainer passes the saved runs of open bugs to `--known`, so that CI fails only on new bugs. But
 * different bugs often violate the same property: a stale read at a removed leader and one at a learner
 * both violate LinearizableReads. If we take the second for the first, it is never reported.
 *
 * Only the adapter can tell them apart exactly, by *tagging* the step in which a known bug makes a member
 * act wrongly. Without a tag, we compare the shapes of the runs (shape.ts). That rule is strict on purpose,
 * because reporting a known bug again costs less than hiding a new one.
 *
 * A signature is plain data, so it can be sent to another thread.
 */

import { isEqual, isSubset } from "es-toolkit";

import type { Run } from "#checker/real-code/run/run.ts";
import { recordRun } from "./record.ts";
import { containsShape, describeCommand, describeShape, type RunShape } from "./shape.ts";

/** What a failure keeps when its run is shrunk. */
export interface Symptom {
  /** The property, and for a panic also its message and its function. See `RunViolation.key`. */
  readonly key: string;
  /** The tags that the adapter reported anywhere in the run, in the field `triggered`. */
  readonly tags: readonly string[];
  /** Present if a member panicked, or if the adapter's process died or hung. */
  readonly crash?: Crash;
}

interface Crash {
  /** The command that was running, such as "deliver MsgApp". A bare SIGSEGV gives us nothing else. */
  readonly command: string;
  /** The innermost frames. They include line numbers, so compare them only within one build. */
  readonly stack: readonly string[];
}

export interface FailureSignature extends Symptom {
  readonly shape: RunShape;
}

/** Tests whether a failing run counts as a known failure, and is therefore not reported. */
export function suppresses(known: FailureSignature, failure: FailureSignature): boolean {
  if (!hasSymptom(failure, known)) return false;
  return !isMatchedByShape(known) || containsShape(failure.shape, known.shape);
}

/**
 * Tests whether a failure has the same key and the same crash as `expected`, and all of its tags.
 *
 * A search reports such failures as one, whatever their shapes. It fails either way, so that hides no
 * bug, whereas comparing shapes would report and shrink most bugs several times.
 */
export const hasSymptom = (failure: Symptom, expected: Symptom): boolean =>
  isSameViolation(failure, expected) && isSubset(failure.tags, expected.tags);

export const isSameViolation = (first: Symptom, second: Symptom): boolean =>
  first.key === second.key && isEqual(first.crash, second.crash);

/** Tests whether a failure that `known` does not suppress could still be the same bug. */
export const resembles = (failure: Symptom, known: Symptom): boolean =>
  failure.key === known.key && isSubset(failure.tags, known.tags);

/** A tag or a crash identifies a bug well enough that the other steps of the run do not matter. */
export const isMatchedByShape = ({ tags, crash }: Symptom): boolean =>
  tags.length === 0 && crash === undefined;

export const computeSignature = (run: Run): FailureSignature => ({
  ...describeSymptom(run),
  shape: describeShape(recordRun(run)),
});

export function describeSymptom({ violation, triggered, steps }: Run): Symptom {
  const { key, property, panic } = violation!;
  const tags = [...triggered].sort();
  if (property !== "NoPanic") return { key, tags };
  return {
    key,
    tags,
    crash: {
      command: describeCommand(steps.at(-1)),
      stack: panic?.stack ?? [],
    },
  };
}
