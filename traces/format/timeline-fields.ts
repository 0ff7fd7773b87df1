/**
 * Defines the fields of a scenario file that describe a network and a timeline of faults:
 *
 *     { "zones": { "a": ["a1", "a2"], "b": ["b1"] },
 *       "roundTrips": { "a--b": "30ms" },
 *       "timeline": [{ "at": "1s", "pause": "leader", "for": ["800ms", "2s"] }] }
 *
 * Where a list takes the place of a single value, as in `for` above, each of its values is simulated.
 */

import Type, { type TSchema } from "typebox";

import { durationSchema, maxClusterSize } from "./model-schema.ts";
import { nameSchema, partialObject } from "./shared-types.ts";

const maxFaults = 100;

const oneOrList = <Schema extends TSchema>(schema: Schema, description: string) =>
  Type.Union([schema, Type.Array(schema, { minItems: 1, uniqueItems: true })], {
    description: `${description}, or a list of distinct ones to compare`,
  });

const durations = oneOrList(durationSchema, 'a duration such as "800ms", "1.5s" or "2m"');
const members = oneOrList(nameSchema, 'a member, a zone or a role such as "leader"');
const links = oneOrList(nameSchema, 'links such as "a--b", "a->b" or "leader-zone"');

/** The fields that name the kind of a fault. Each fault has exactly one of them. */
export const faultKindSchemas = {
  pause: members,
  stallDisk: members,
  crash: members,
  transfer: members,
  partition: links,
  slow: links,
};

const faultSchema = partialObject({
  ...faultKindSchemas,
  /** When the fault begins. Default: "0s". */
  at: durations,
  /** How long the fault lasts. By default, it never ends. */
  for: durations,
  /** The round-trip time of the links in `slow`. */
  roundTrip: durations,
});

export const timelineFieldSchemas = {
  zones: Type.Optional(
    Type.Record(
      Type.String(),
      Type.Array(nameSchema, {
        description: `an array with the names of 1 to ${maxClusterSize} members`,
        minItems: 1,
        maxItems: maxClusterSize,
      }),
      { description: 'an object such as {"a": ["a1", "a2"], "b": ["b1"]}' },
    ),
  ),
  roundTrips: Type.Optional(
    Type.Record(Type.String(), durations, { description: 'an object such as {"a--b": "30ms"}' }),
  ),
  /** The member or zone that leads at the start. By default, each run chooses any member. */
  leader: Type.Optional(oneOrList(nameSchema, "a member or a zone")),
  timeline: Type.Optional(
    Type.Array(faultSchema, {
      description: `an array of up to ${maxFaults} faults, such as {"crash": "leader"}`,
      maxItems: maxFaults,
    }),
  ),
  /** The rate of client writes. Default: 0. */
  writesPerSecond: Type.Optional(oneOrList(Type.Number({ minimum: 0 }), "a number of at least 0")),
};
