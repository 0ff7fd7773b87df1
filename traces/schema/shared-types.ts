/**
 * Building blocks for document schemas. A TypeBox definition is a JSON Schema, and `InferReadonly`
 * derives its type. In error messages, a schema's `description` follows the word "expected".
 */

import Type from "typebox";
import type { Static, TProperties, TSchema } from "typebox";

/** The deeply readonly type of the values that a schema accepts. */
export type InferReadonly<Schema extends TSchema> = Frozen<Static<Schema>>;

type Plain = string | number | boolean | null | undefined;
type Frozen<Value> = Value extends Plain
  ? Value
  : { readonly [Key in keyof Value]: Frozen<Value[Key]> };

export const noAdditionalProperties = { additionalProperties: false } as const;
/** Creates an object schema that rejects unknown fields. */
export const strictObject = <Fields extends TProperties>(fields: Fields) =>
  Type.Object(fields, noAdditionalProperties);

/** Creates the schema of a versioned document, which is published as `schema/FILE.json`. */
export const documentSchema = <const Format extends string, Fields extends TProperties>(
  format: Format,
  file: string,
  description: string,
  fields: Fields,
) =>
  Type.Object(
    { format: Type.Literal(format), version: Type.Literal(2), ...fields },
    {
      $schema: "https://json-schema.org/draft/2020-12/schema",
      $id: `${file}.json`,
      title: format,
      description,
      ...noAdditionalProperties,
    },
  );

export const integerSchema = (
  description: string,
  minimum: number,
  maximum = Number.MAX_SAFE_INTEGER,
) => Type.Integer({ description, minimum, maximum });

const control = String.raw`\u0000-\u001f\u007f-\u009f\u2028\u2029`;
const oneLine = `^[^${control}]*$`;
const textLimits = { maxLength: 10_000, pattern: oneLine };
const nameLimits = { minLength: 1, maxLength: 200, pattern: oneLine };
const countText = "an integer from 0 to 9007199254740991";
const textSays = "one line of text without control characters";
const nameSays = "a name of 1 to 200 characters without control characters";

export const countSchema = integerSchema(countText, 0);
export const textSchema = Type.String({ description: textSays, ...textLimits });
export const nameSchema = Type.String({ description: nameSays, ...nameLimits });

const orNull = <Value>(type: string, description: string, limits: object) =>
  Type.Unsafe<Value | null>({ type: [type, "null"], description, ...limits });

export const nullableCountSchema = orNull<number>("integer", `${countText}, or null`, {
  minimum: 0,
  maximum: Number.MAX_SAFE_INTEGER,
});
export const nullableAmountSchema = orNull<number>("number", "a non-negative number or null", {
  minimum: 0,
});
export const nullableTextSchema = orNull<string>("string", `${textSays}, or null`, textLimits);
export const nullableNameSchema = orNull<string>(
  "string",
  `${nameSays}, or null for none`,
  nameLimits,
);

export const probabilitySchema = Type.Number({
  description: "a number from 0 to 1",
  minimum: 0,
  maximum: 1,
});
export const hashSchema = Type.String({
  description: "12 hexadecimal digits",
  pattern: "^[0-9a-f]{12}$",
});
export const countsByNameSchema = Type.Record(Type.String(), countSchema);

/** Creates a schema that accepts exactly the given strings. */
export const stringEnum = <const Words extends readonly string[]>(...words: Words) =>
  Type.Unsafe<Words[number]>({ enum: words });

export const verdictSchema = stringEnum("holds", "violated", "unknown", "vacuous");

/** Creates the schema of a two-element tuple. */
export const pairSchema = <One extends TSchema, Other extends TSchema = One>(
  a: One,
  b: TSchema = a,
  description = "a pair: before and after",
) =>
  Type.Unsafe<[Static<One>, Static<Other>]>({
    description,
    type: "array",
    prefixItems: [a, b],
    minItems: 2,
    items: false,
  });

/**
 * Timing statistics, the only part of a report that differs between two runs of the same search.
 */
export const runTimingsSchema = Type.Record(
  Type.String(),
  Type.Union([Type.Number(), Type.String()], { description: "a number or a string" }),
  { description: "an object with timing statistics" },
);

/** Returns an object that maps every key of `names` to `value`. */
export const mapKeysToConstant = <Name extends string, Same>(
  names: Readonly<Record<Name, unknown>>,
  same: Same,
): Record<Name, Same> =>
  Object.fromEntries(Object.keys(names).map((name) => [name, same])) as Record<Name, Same>;
