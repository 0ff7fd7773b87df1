/**
 * Converts between the model, which numbers its members from 1, and traces, which name them. For
 * example, `{ vote: 2, lead: 0 }` becomes `{ vote: "mn-1", lead: null }`.
 *
 * A member's number is a number like any other, so only the name of its field identifies it: a field
 * refers to members if it is in `memberFields`. That one rule converts values, types and schemas.
 */

import { isPlainObject, mapKeys, mapValues } from "es-toolkit";
import Type, { type TSchema } from "typebox";

import type { FaultyLinkWithBothEnds } from "#model/cluster/scenarios/scenarios.ts";
import { nameSchema, nullableNameSchema } from "./shared-types.ts";

/** The fields that hold a member or none. The model has 0 for none, and a trace has null. */
const optionalMemberFields = ["vote", "lead", "leadTransferee"] as const;
/** The fields that hold a member or an array of members. */
const memberFields = [
  ...optionalMemberFields,
  "member",
  "from",
  "to",
  "peer",
  "voters",
  "learners",
  "acks",
  "targets",
] as const;
/** The field whose keys are members. */
const keyedByMember = "memberOverrides";
/** The field that holds the state of a variant module, which is opaque. */
const moduleState = "own";

const isOneOf = (fields: readonly string[], field: string): boolean => fields.includes(field);

/** A value of the model in which members are named, and terms and indexes are plain numbers. */
export type Named<Value, Field = ""> = Value extends number
  ? Field extends (typeof memberFields)[number]
    ? string | (Field extends (typeof optionalMemberFields)[number] ? null : never)
    : number
  : Value extends readonly (infer Item)[]
    ? readonly Named<Item, Field>[]
    : Value extends object
      ? {
          readonly [Key in keyof Value as Key extends number ? string : Key]: Named<
            Value[Key],
            Key
          >;
        }
      : Value;

type Members = readonly { readonly name: string }[];

/** Writes a link as options and scenario files do: "a--b", or "a->b" for one direction. */
export const formatNetworkLink = ({ from, to, oneWay }: Named<FaultyLinkWithBothEnds>): string =>
  `${from}${oneWay ? "->" : "--"}${to}`;

/** Replaces member numbers with names. */
export const nameMembers = <Value>(value: Value, members: Members): Named<Value> =>
  mapMembers(value, "", (number) => members[Number(number) - 1]?.name ?? null) as Named<Value>;

/**
 * Replaces names with member numbers.
 *
 * @param onUnknown - Receives each name that is not a member's.
 */
export function numberMembers<Value>(
  value: Named<Value>,
  members: Members,
  onUnknown?: (name: string) => void,
): Value {
  return mapMembers(value, "", (name) => {
    const index = members.findIndex((member) => member.name === name);
    if (index === -1 && typeof name === "string") onUnknown?.(name);
    return index + 1;
  }) as Value;
}

function mapMembers(
  value: unknown,
  field: string,
  convert: (member: unknown) => string | number | null,
): unknown {
  if (value === undefined || field === moduleState) return value;
  if (Array.isArray(value)) return value.map((item) => mapMembers(item, field, convert));
  if (!isPlainObject(value)) return isOneOf(memberFields, field) ? convert(value) : value;
  if (field === keyedByMember) return mapKeys(value, (_, member) => String(convert(member)));
  return mapValues(value, (inner, key) => mapMembers(inner, String(key), convert));
}

/** Derives the schema of `Named<Value>` from the schema of a value of the model. */
export const nameMembersInSchema = <Value>(schema: TSchema) =>
  Type.Unsafe<Named<Value>>(mapSchema(schema, ""));

function mapSchema(schema: object, field: string): object {
  const { anyOf, items, properties, patternProperties } = schema as {
    anyOf?: object[];
    items?: object;
    properties?: Record<string, object>;
    patternProperties?: Record<string, object>;
  };
  if (anyOf !== undefined) return { ...schema, anyOf: anyOf.map((one) => mapSchema(one, field)) };
  if (items !== undefined) return { ...schema, items: mapSchema(items, field) };
  if (properties !== undefined) return { ...schema, properties: mapValues(properties, mapSchema) };
  if (field === keyedByMember)
    return { type: "object", additionalProperties: Object.values(patternProperties!)[0] };
  if (isOneOf(optionalMemberFields, field)) return nullableNameSchema;
  return isOneOf(memberFields, field) ? nameSchema : schema;
}
