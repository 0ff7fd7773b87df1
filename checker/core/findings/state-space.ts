/**
 * Defines the JSON schema of a state-space diagram: all states of a search, grouped into a few boxes.
 *
 * For example, a livelock appears as a loop of arrows between "no leader" and "leader at risk".
 * exhaustive/progress/fold.ts builds the diagram.
 */

import Type from "typebox";

import {
  countSchema,
  nameSchema,
  strictObject,
  stringEnum,
  type InferReadonly,
} from "#traces/format/shared-types.ts";

export const stateSpaceSchema = strictObject({
  /** Each state is in one box. The first box has the initial state. */
  boxes: Type.Array(
    strictObject({
      /** A leader is at risk if it can step down or lose its quorum without a further fault. */
      leader: stringEnum("none", "atRisk", "stable"),
      /** Whether no leader is stable, and only members whose logs are too old to win have the highest term. */
      isStaleAhead: Type.Boolean(),
      /** Whether a member is down or partitioned. */
      isMemberAway: Type.Boolean(),
      states: countSchema,
    }),
  ),
  /** The member that is stale and ahead, if it is the same member in every such state. */
  staleMember: Type.Optional(nameSchema),
  /** The steps from one box to another, which are given by their indexes. */
  arrows: Type.Array(
    strictObject({
      from: countSchema,
      to: countSchema,
      event: stringEnum("fault", "repair", "election", "stepDown", "campaign", "other"),
    }),
  ),
  /** Confirmed livelocks. No livelock repeats an arrow that is in none of them. */
  loops: Type.Array(
    strictObject({
      /** The indexes of the arrows that its cycle takes, in ascending order. */
      arrows: Type.Array(countSchema),
      /** The names of the files of its counterexample, if they were written. */
      trace: Type.Optional(nameSchema),
      html: Type.Optional(nameSchema),
    }),
  ),
});
export type StateSpace = InferReadonly<typeof stateSpaceSchema>;
export type StateBox = StateSpace["boxes"][number];
export type StateArrow = StateSpace["arrows"][number];
