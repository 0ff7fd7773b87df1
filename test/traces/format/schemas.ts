/** Lists every format of document, for the tests that apply to all of them. */

import { isPlainObject, mapValues, omit } from "es-toolkit";

import { definingTraceFields, traceSchema } from "#traces/format/documents.ts";
import { parseDocument, parseTraceDocument, type DocumentSchema } from "#traces/format/read.ts";
import type { Fallible } from "#traces/util/result.ts";
import { checkReportSchema } from "#checker/model-check/check/report/schema.ts";
import { variantFileSchema, scenarioFileSchema } from "#traces/format/input-files.ts";
import { logValidationReportSchema } from "#traces/format/validation-report.ts";
import { linearizabilityReportSchema } from "#checker/analysis/jepsen/schema.ts";
import { savedRunSchema } from "#checker/real-code/failures/saved-run.ts";
import { replayReportSchema, testReportSchema } from "#checker/real-code/report/schema.ts";
import { incidentReportSchema } from "#checker/analysis/incident/schema.ts";

export const schemasByFormat: Record<string, DocumentSchema> = {
  "quorate-trace": traceSchema,
  "quorate-report": checkReportSchema,
  "quorate-variant": variantFileSchema,
  "quorate-scenario": scenarioFileSchema,
  "quorate-validation": logValidationReportSchema,
  "quorate-linearizability": linearizabilityReportSchema,
  "quorate-incident": incidentReportSchema,
  "quorate-run": savedRunSchema,
  "quorate-test-report": testReportSchema,
  "quorate-test-replay": replayReportSchema,
};

export const parseByFormat = (format: string, text: string): Fallible<unknown> =>
  format === "quorate-trace"
    ? parseTraceDocument(text)
    : parseDocument(schemasByFormat[format]!, text);

/**
 * Returns a schema as traces/schema has it. The sources list every field that this release writes, but
 * the published schema of an output must also accept those of later releases. That of a user's
 * file, which may omit `format`, stays strict.
 */
export function toPublishedSchema(schema: DocumentSchema): unknown {
  const strictFields = schema === traceSchema ? definingTraceFields : [];
  function allowNewFields(part: unknown, name?: PropertyKey): unknown {
    if (Array.isArray(part)) return part.map(allowNewFields);
    if (!isPlainObject(part) || strictFields.includes(String(name))) return part;
    const isStrict = part["additionalProperties"] === false;
    return mapValues(isStrict ? omit(part, ["additionalProperties"]) : part, allowNewFields);
  }
  return schema.required.includes("format") ? allowNewFields(schema) : schema;
}
