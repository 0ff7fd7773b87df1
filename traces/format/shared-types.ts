/**
 * Provides the basic schemas from which the document schemas are composed. Each TypeBox definition
 * is also a JSON Schema, and `InferReadonly` derives its TypeScript type. Validation errors print a
 * schema's `description` after the word "expected", so each description must be a noun phrase.
 */

import Type, { type Static, type TProperties, type TSchema } from "typebox";

import { getSchemaFileName } from "./schema-file-name.ts";

/** The deeply readonly type of the values that a schema accepts. */
export type InferReadonly<Schema extends TSchema> = DeepReadonly<Static<Schema>>;

type Primitive = string | number | boolean | null | undefined;
type DeepReadonly<Value> = Value extends Primitive
  ? Value
  : { readonly [Key in keyof Value]: DeepReadonly<Value[Key]> };

const noAdditionalProperties = { additionalProperties: false } as const;
/** Creates an object schema that rejects unknown fields. */
export const strictObject = <Fields extends TProperties>(fields: Fields) =>
  Type.Object(fields, noAdditionalProperties);
/** Like {@link strictObject}, but every field is optional. */
export const partialObject = <Fields extends TProperties>(fields: Fields) =>
  Type.Partial(Type.Object(fields), noAdditionalProperties);

/** Creates the schema of a versioned document, which is published as traces/schema/FILE.json. */
export const createDocumentSchema = <
  const Format extends string,
  Fields extends TProperties,
  const Version extends number = 2,
>(
  format: Format,
  description: string,
  fields: Fields,
  version = 2 as Version,
) =>
  Type.Object(
    {
      $schema: Type.Optional(Type.String()),
      format: Type.Literal(format),
      version: Type.Literal(version),
      /** Shows quorate whether a file that it saved has been edited since. Readers ignore it. */
      checksum: Type.Optional(Type.String()),
      /** The release that wrote the document. */
      quorateVersion: Type.Optional(nameSchema),
      ...fields,
    },
    {
      $schema: "https://json-schema.org/draft/2020-12/schema",
      $id: getSchemaFileName(format),
      title: format,
      description,
      ...noAdditionalProperties,
    },
  );

/** Lets a hand-written file omit `format` and `version`. Parsing adds them, so the type keeps them. */
export const withOptionalHeader = <Schema extends { required: readonly string[] }>(
  schema: Schema,
): Schema => ({
  ...schema,
  required: schema.required.filter((name) => name !== "format" && name !== "version"),
});

/** Creates the schema of an integer within inclusive bounds. */
export const createIntegerSchema = (
  description: string,
  minimum: number,
  maximum = Number.MAX_SAFE_INTEGER,
) => Type.Integer({ description, minimum, maximum });

export const createRangeSchema = (minimum: number, maximum: number) =>
  createIntegerSchema(`an integer from ${minimum} to ${maximum}`, minimum, maximum);

const controlCharacters = String.raw`\u0000-\u001f\u007f-\u009f\u2028\u2029`;
const singleLinePattern = `^[^${controlCharacters}]*$`;

/** The schema of a non-negative safe integer. */
export const countSchema = createRangeSchema(0, Number.MAX_SAFE_INTEGER);
/** The schema of a single line of text without control characters. */
export const singleLineTextSchema = Type.String({
  description: "one line of text without control characters",
  maxLength: 10_000,
  pattern: singleLinePattern,
});
/** The schema of a non-empty name of up to 200 characters. */
export const nameSchema = Type.String({
  description: "a name of 1 to 200 characters without control characters",
  minLength: 1,
  maxLength: 200,
  pattern: singleLinePattern,
});

function orNull<Schema extends TSchema & { type: string }>(schema: Schema, words = "or null") {
  const description = `${(schema as { description?: string }).description}, ${words}`;
  return Type.Unsafe<Static<Schema> | null>({
    ...schema,
    type: [schema.type, "null"],
    description,
  });
}

export const nullableCountSchema = orNull(countSchema);
export const nullableTextSchema = orNull(singleLineTextSchema);
export const nullableNameSchema = orNull(nameSchema, "or null for none");

export const probabilitySchema = Type.Number({
  description: "a number from 0 to 1",
  minimum: 0,
  maximum: 1,
});
export const stateHashSchema = Type.String({
  description: "12 hexadecimal digits",
  pattern: "^[0-9a-f]{12}$",
});

/** Creates a schema that accepts exactly the given strings. */
export const stringEnum = <const Values extends readonly string[]>(...values: Values) =>
  Type.Unsafe<Values[number]>({ enum: values });

/**
 * The schema of a report's timing statistics. They are kept in a separate field because they are
 * the only part of a report that differs between two runs of the same search.
 */
export const runTimingsSchema = Type.Record(
  Type.String(),
  Type.Union([Type.Number(), Type.String()], { description: "a number or a string" }),
  { description: "an object with timing statistics" },
);
