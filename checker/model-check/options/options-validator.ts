/** Validates option objects with ajv and reports the first problem as a usage error. */

import { isUndefined, omitBy } from "es-toolkit";

import { findSchemaError } from "#traces/format/schema-errors.ts";
import { hasFields } from "#traces/util/json-diff.ts";
import { readFields } from "#traces/util/plain-data.ts";
import { UsageError } from "#traces/util/usage-error.ts";

/**
 * Creates a validator for an object with the given fields and no others. The schema is compiled on
 * first use.
 *
 * @param label - The name of the object in error messages.
 * @param formatName - Formats a field name for error messages.
 * @returns A function that throws `UsageError` if its argument is invalid, and otherwise returns a
 *   copy without the undefined fields.
 */
export function createOptionsValidator(
  label: string,
  properties: Readonly<Record<string, object>>,
  required: readonly string[] = [],
  formatName?: (name: string) => string,
): <Options extends object>(options: Options) => Options {
  const description =
    required.length > 0 ? `an object such as { ${required.join(", ")} }` : "an object";
  const schema = { type: "object", description, properties, required, additionalProperties: false };
  return (given) => {
    const options = hasFields(given) ? readFields(given, label) : given;
    const error = findSchemaError(schema, options, label, formatName);
    if (error !== null) throw new UsageError(error);
    return omitBy(options, isUndefined) as typeof given;
  };
}
