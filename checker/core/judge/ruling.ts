/**
 * Defines the input of the judge (an execution), and its result (a _ruling_).
 *
 * A ruling confirms a claim, refutes it ("the cycle cannot be repeated more than 3 times"), or leaves
 * it undecided. A confirmation can be conditional: it may carry an {@link Obligation} that a search
 * still has to show.
 */

import type { ProgressProperty } from "#checker/core/properties/progress-properties.ts";
import {
  userLivenessViolationText,
  type UserLivenessProperty,
} from "#checker/core/properties/user-code/user-property.ts";
import type { ClusterStep, Path } from "#model/cluster/path.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import { findDeclaredQuorum } from "#model/cluster/variants/variant-modules.ts";
import type { Trace, TraceClaim } from "#traces/format/documents.ts";

/** A path from the initial state of a model. */
export interface ModelExecution {
  readonly setup: ModelSetup;
  /** Says what the invariants can observe of each state. */
  readonly cluster: ClusterTransitionSystem;
  readonly path: Path;
}

/** Returns the quorum rule that the execution's variant declares, or undefined if it uses majorities. */
export const getQuorum = ({ setup }: ModelExecution) => findDeclaredQuorum(setup.variant.rules);

/** Returns a test for the steps that have any of these label bits. */
export function hasLabel(bits: number): (step: ClusterStep) => boolean {
  return ({ edgeLabels }) => (edgeLabels & bits) !== 0;
}

/** A property of infinite executions. It is null if it is a user's, whose file was not given. */
export type LivenessProperty = ProgressProperty | UserLivenessProperty | null;

export type Ruling = Confirmation | Rejection;

/** What an execution shows. `claim` and `reason` are derived from its steps. */
export interface Confirmation extends Pick<Trace, "claim" | "reason"> {
  readonly outcome: "confirmed";
  /** False for an execution that only attains a worst case, or in which time stops. */
  readonly isViolation: boolean;
  /** Whether too few voters are running or connected. `reason` then has the numbers. */
  readonly lacksQuorum?: true;
  /** Whether `reason` names the stall of a leader as the cause. */
  readonly namesStall?: true;
  readonly obligation?: Obligation;
  /**
   * If present, the claim stands only once a search has shown that no random timeout ends the
   * violation.
   */
  readonly randomCollisions?: RandomCollisions;
}

/**
 * Whether timeouts collide in a cycle that depends on chance. With a module's custom messages, we may
 * not be sure. A timeout collides if it expires during another member's election (see collisions.ts).
 */
export type RandomCollisions = "certain" | "possible";

/**
 * A proof obligation: a statement about all continuations of an execution, which its claim also needs.
 * If terms grow, there are infinitely many such states. Only a search with reductions can cover them
 * (see ../obligations.ts), so the judge has to trust that search.
 */
export type Obligation =
  /**
   * No execution reaches the goal of a trap. A trap is a state from which the cluster cannot recover.
   */
  | "goalIsUnreachable"
  /** No execution reaches a stable leader. */
  | "leaderIsUnreachable"
  /** The leader of the cycle is not stable: it can always be forced to step down. */
  | "leaderIsUnstable"
  /**
   * The cluster had settled when the client submitted its write. That means that it could repeat its
   * states under one leader (see properties/client-write.ts).
   */
  | "clusterHadSettled"
  /** The cluster had settled, and only a fault could have removed its leader. */
  | "leaderWasStable";

export interface Rejection {
  /** "refuted": the execution does not show the claim. "undecided": the judge could not tell. */
  readonly outcome: "refuted" | "undecided";
  /** A clause that can follow "but", such as "the cycle cannot be repeated more than 3 times". */
  readonly objection: string;
}

export const refute = (objection: string): Rejection => ({ outcome: "refuted", objection });
/** Rejects a claim as undecided: it may be true, but the execution is not enough to show that. */
export const doubt = (objection: string): Rejection => ({ outcome: "undecided", objection });

export function confirmLiveness(claim: TraceClaim, property: LivenessProperty): Confirmation {
  const reason = property?.kind === "progress" ? property.violation : userLivenessViolationText;
  return { outcome: "confirmed", claim, reason, isViolation: true };
}
