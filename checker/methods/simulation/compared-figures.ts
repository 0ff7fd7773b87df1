/** Defines the part of a report that compares a change which has passed with its base. */

import Type from "typebox";

import {
  countSchema,
  singleLineTextSchema,
  strictObject,
  stringEnum,
  type InferReadonly,
} from "#traces/format/shared-types.ts";

const meanSchema = Type.Union([Type.Number(), Type.Null()]);

/** A mean over the runs of the change and of its base. `change` is null if no difference was seen. */
const figureSchema = strictObject({
  value: meanSchema,
  base: meanSchema,
  change: Type.Union([stringEnum("better", "worse"), Type.Null()]),
});
export type ComparedFigure = InferReadonly<typeof figureSchema>;

/**
 * What happens to a cluster that has booted and settled:
 * - "rejoin": a follower is cut off, misses a write, and then restarts with its links intact;
 * - "restart": a follower stops, and soon restarts;
 * - "deadLeader": the leader stops for good;
 * - "coldStart": all members restart at once.
 */
export const comparedEventNames = ["rejoin", "restart", "deadLeader", "coldStart"] as const;
export type ComparedEventName = (typeof comparedEventNames)[number];

const event = stringEnum(...comparedEventNames);

export const comparedEventSchema = Type.Union([
  strictObject({ event, omitted: singleLineTextSchema }),
  strictObject({
    event,
    runs: countSchema,
    /** It is false if every step of every run, from the boot on, was the one that the base would take. */
    hasChangeRun: Type.Boolean(),
    /** The 95th percentile of both variants together. */
    slowMs: countSchema,
    horizonMs: countSchema,
    figures: strictObject({
      /** The recovery time, and the share of runs beyond `slowMs`, where both variants recovered. */
      meanMs: figureSchema,
      slow: figureSchema,
      stepDowns: figureSchema,
      /** The share of runs that have no stable leader at `horizonMs`, or one that leaves a member out. */
      unrecovered: figureSchema,
    }),
  }),
]);
export type ComparedEvent = InferReadonly<typeof comparedEventSchema>;
