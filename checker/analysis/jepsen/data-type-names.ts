/** Stands apart from schema.ts, so that `validate` can start without the library of schemas. */
export const dataTypeNames = ["register", "versioned-register", "kv"] as const;
