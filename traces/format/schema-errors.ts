/**
 * Validates a value against a JSON schema, and formats the error for a user. Ajv's own message, such as
 * "must NOT have additional properties", names neither the mistake nor its place. Ours do:
 *
 *     budgets: unknown field "crashs"; did you mean "crashes"?
 *
 * If a schema has a `description`, the message quotes that text as what was expected.
 */

import { Ajv2020, type ErrorObject, type ValidateFunction } from "ajv/dist/2020.js";
import { memoize } from "es-toolkit";

import { formatCountWithNoun, truncate } from "#traces/util/format.ts";
import { formatValueForError } from "#traces/util/format-value.ts";
import { formatJsonPathSegment, stripLeadingDot } from "#traces/util/json-diff.ts";
import { suggestSimilarNames } from "#traces/util/suggest.ts";

/**
 * Returns the validator for a schema. Validators are compiled lazily, because most commands read at
 * most one document.
 */
const getValidator = memoize((schema: object): ValidateFunction => {
  const options = { strict: true, strictRequired: false, allowUnionTypes: true, verbose: true };
  // Skip Ajv's own checks and optimizations. A test validates the schemas, and each validator runs only
  // a few times.
  const forFastCompilation = { validateSchema: false, meta: false, code: { optimize: false } };
  return new Ajv2020({ ...options, ...forFastCompilation }).compile(schema);
});

/**
 * Describes why a value does not match a schema, as "LOCATION: expected X, got Y.", or returns null.
 *
 * @param root - The location to report for an error in `value` itself.
 * @param formatName - Formats the name of a field of `value`.
 */
export function findSchemaError(
  schema: object,
  value: unknown,
  root?: string,
  formatName?: (name: string) => string,
): string | null {
  const validate = getValidator(schema);
  // If no alternative of a union matches, the last error describes the union itself.
  return validate(value)
    ? null
    : describeSchemaError(validate.errors!.at(-1)!, value, root, formatName);
}

/** Formats an error for {@link findSchemaError}. Its validator must have the `verbose` option. */
export function describeSchemaError(
  error: ErrorObject,
  value: unknown,
  root = "top level",
  formatName?: (name: string) => string,
): string {
  const location =
    error.instancePath === "" ? root : formatPointer(error.instancePath, value, formatName);
  const params: Readonly<Record<string, unknown>> = error.params;
  switch (error.keyword) {
    case "required":
      return `${location}: missing required field ${quote(params["missingProperty"])}.`;
    case "additionalProperties":
      return describeUnknownField(location, params["additionalProperty"], error);
    case "minItems":
    case "maxItems":
      return `${location}: expected ${describeExpected(error)}, got ${describeLength(error.data as unknown[])}.`;
    default:
      return `${location}: expected ${describeExpected(error)}, got ${formatValueForError(error.data)}.`;
  }
}

const describeLength = ({ length }: readonly unknown[]): string =>
  length === 0 ? "an empty array" : formatCountWithNoun(length, "item");

function describeUnknownField(
  location: string,
  field: unknown,
  { parentSchema }: ErrorObject,
): string {
  const known = Object.keys((parentSchema?.["properties"] as object | undefined) ?? {});
  const suggestions = suggestSimilarNames(String(field), known);
  const names = (suggestions.length > 0 ? suggestions : known).map(quote).join(", ");
  const hint = suggestions.length > 0 ? `did you mean ${names}?` : `expected one of ${names}.`;
  return `${location}: unknown field ${quote(field)}; ${hint}`;
}

function describeExpected({ keyword, params, parentSchema, message }: ErrorObject): string {
  const description: unknown = parentSchema?.["description"];
  if (typeof description === "string") return description;
  if (keyword === "const") return formatValueForError(params["allowedValue"]);
  if (keyword === "enum") return formatAlternatives(params["allowedValues"] as readonly unknown[]);
  if (keyword === "type") return withArticle(String(params["type"]));
  return `a value that ${message ?? "matches the schema"}`;
}

const withArticle = (type: string): string => `${/^[aeio]/.test(type) ? "an" : "a"} ${type}`;

export const formatAlternatives = (values: readonly unknown[]): string =>
  `one of ${values.map(formatValueForError).join(", ")}`;

/** Converts a JSON pointer into `value` to a path such as `steps[3].action.kind`. */
function formatPointer(
  pointer: string,
  value: unknown,
  formatName?: (name: string) => string,
): string {
  let current = value;
  let path = "";
  for (const segment of pointer.slice(1).split("/")) {
    const key = segment.replaceAll("~1", "/").replaceAll("~0", "~");
    if (path === "" && formatName) path = formatName(key);
    else path += Array.isArray(current) ? `[${key}]` : formatJsonPathSegment(key);
    current = (current as Readonly<Record<string, unknown>> | undefined)?.[key];
  }
  return stripLeadingDot(truncate(path, 200));
}

const quote = (name: unknown): string => formatValueForError(String(name));
