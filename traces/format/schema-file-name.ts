/** Returns the name of a format's file in traces/schema. Users' files refer to these names. */
export const getSchemaFileName = (format: string): string =>
  format === "quorate-scenario" ? "scenario-file.json" : `${format.replace("quorate-", "")}.json`;
