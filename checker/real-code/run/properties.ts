/**
 * Lists the properties that `quorate test` checks, and defines the error with which a violation ends a run.
 * A property that the model checker also has, such as ElectionSafety, has the same name in both tools.
 */

import type { InvolvedMember } from "#traces/format/involved-member.ts";

/**
 * The optional response fields that each property needs. The output lists failures in this order, which
 * begins with those that a client would notice.
 */
export const fieldsByProperty = {
  StateMachineSafety: [],
  AckedWritesSurvive: ["acked"],
  AckedWritesCommitted: ["acked", "term", "log", "commit"],
  LinearizableReads: ["reads", "acked"],
  RefusedWritesVanish: ["refused"],
  OnlyProposedValues: [],
  AppliedNeverShrinks: [],
  ElectionSafety: ["term"],
  LeaderCompleteness: ["term", "log", "commit"],
  CommittedOnMajority: ["term", "log", "commit"],
  LogMatching: ["term", "log"],
  SameLogSameVoters: ["votersIndex", "log"],
  VoteOncePerTerm: ["term", "vote"],
  TermMonotonic: ["term"],
  NoPanic: [],
  EventuallyRecovers: [],
  EventuallyStableLeader: [],
  ClientsGetAnswers: [],
  ElectionRounds: ["term"],
} as const;

export type PropertyName = keyof typeof fieldsByProperty;
export type OptionalField = (typeof fieldsByProperty)[PropertyName][number];
export const propertyNames = Object.keys(fieldsByProperty) as PropertyName[];

/** The properties that are violated when the liveness check runs out of time. */
export const livenessProperties: readonly PropertyName[] = [
  "EventuallyRecovers",
  "EventuallyStableLeader",
  "ClientsGetAnswers",
];

/** What distinguishes one panic or crash from another. */
interface PanicIdentity {
  /** The `variety` before the adapter's arguments were hidden. It may contain a secret, so never save it. */
  readonly rawVariety: string;
  /** The function that threw, as in "Log.cut (log.mjs)". It survives edits, so saved runs store it. */
  readonly place: string | undefined;
  /** The innermost frames with their line numbers. They can be compared only within one build of the library. */
  readonly stack: readonly string[];
}

/** Thrown to end a run. The message says what happened, and follows the property's name in the output. */
export class RunViolation extends Error {
  /** Set if the adapter's process crashed or hung. */
  death: { readonly isHang: boolean } | undefined;
  panic: PanicIdentity | undefined;
  /** The lines of a panic, or what a process wrote to standard error before it crashed. */
  errorOutput: readonly string[] | undefined;

  /** @param variety - The failure's signature, which distinguishes failures of one property. Saved runs store it. */
  constructor(
    readonly property: PropertyName,
    reason: string,
    readonly variety = "",
  ) {
    super(reason);
  }

  /** Whether the cluster ran out of time, in which case no single step shows the violation. */
  get isStuck(): boolean {
    return livenessProperties.includes(this.property);
  }

  /** Two violations with the same key count as one failure. The key may contain a secret, so never save it. */
  get key(): string {
    const { rawVariety = this.variety, place } = this.panic ?? {};
    return formatKey(this.property, keepLetters(rawVariety), place);
  }
}

/**
 * Removes the punctuation from a panic's variety, and the N that stands for each number. Two panics that
 * print lists of different lengths, such as `[]` and `[N, N]`, then have the same key.
 */
export const keepLetters = (variety: string): string => variety.replaceAll(/N|\P{L}/gu, "");

export const formatKey = (property: PropertyName, letters: string, place = ""): string =>
  `${property} ${letters} at ${place}`;

/** Reports a violation. It throws, unless the user passed the property to `--skip`. */
export type Fail = (
  property: PropertyName,
  reason: string,
  variety?: string,
  involved?: readonly InvolvedMember[],
) => void;
