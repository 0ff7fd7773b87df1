/** Lists the fields of a published JSON schema. */

export interface Schema {
  readonly const?: unknown;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly patternProperties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
  readonly anyOf?: readonly Schema[];
}

/** Returns the dotted path of every field. Array indexes and the keys of maps are left out. */
export function listFields({ properties = {}, patternProperties = {}, items, anyOf = [] }: Schema) {
  const fields: string[] = [];
  for (const [name, schema] of Object.entries(properties))
    fields.push(name, ...listFields(schema).map((field) => `${name}.${field}`));
  for (const schema of [...Object.values(patternProperties), ...anyOf, items])
    if (schema !== undefined) fields.push(...listFields(schema));
  return fields;
}
