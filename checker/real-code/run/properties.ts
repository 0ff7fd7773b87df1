/** The properties that a run of an adapter checks. One that means the same as one of the model has its name. */

import type { InvolvedMember } from "#traces/format/involved-member.ts";

/**
 * The optional fields of an answer without which each property cannot be checked. A screen lists failures in
 * this order, which begins with what a client would notice.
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

/** What only a recovery can violate, by taking too long. */
export const livenessProperties: readonly PropertyName[] = [
  "EventuallyRecovers",
  "EventuallyStableLeader",
  "ClientsGetAnswers",
];

/** Ends a run. Its message is a clause that says what happened. */
export class RunViolation extends Error {
  /** Set if the adapter's process has died. */
  death: { readonly isHang: boolean } | undefined;
  /** What identifies a panic: its variety before the command's arguments were hidden, and where it was thrown. */
  panic: { readonly rawVariety: string; readonly place: string | undefined } | undefined;
  /** The lines of a panic, or what a process wrote to standard error before it died. */
  errorOutput: readonly string[] | undefined;

  /** @param variety - Tells different failures of one property apart, such as two panics. */
  constructor(
    readonly property: PropertyName,
    reason: string,
    readonly variety = "",
  ) {
    super(reason);
  }

  /** Whether the cluster has failed to do something in time, so that no single step shows the violation. */
  get isStuck(): boolean {
    return livenessProperties.includes(this.property);
  }

  /** Two violations with the same key count as one failure. It may hold a secret, so it must not be saved. */
  get key(): string {
    const { rawVariety = this.variety, place } = this.panic ?? {};
    return formatKey(this.property, keepLetters(rawVariety), place);
  }
}

/** The variety of a panic has an N for each number. Leaving out those and all punctuation makes `[]` equal `[1, 2.5]`. */
export const keepLetters = (variety: string): string => variety.replaceAll(/N|\P{L}/gu, "");

export const formatKey = (property: PropertyName, letters: string, place = ""): string =>
  `${property} ${letters} at ${place}`;

/** Reports a violation. It returns only if the user has left the property out. */
export type Fail = (
  property: PropertyName,
  reason: string,
  variety?: string,
  involved?: readonly InvolvedMember[],
) => void;
