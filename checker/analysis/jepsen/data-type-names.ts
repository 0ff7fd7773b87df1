/**
 * The values of `--data-type`. They are not in schema.ts, so that the command line can start without
 * loading the schema library.
 */
export const dataTypeNames = ["register", "versioned-register", "kv"] as const;
