/**
 * Describes the types of the adapter protocol in a form that suits every language.
 *
 * Each kit needs the protocol's commands and fields as types of its own language. Written by hand, they
 * drift apart: one kit lacks a field, and another accepts any string as a command. So we derive them
 * from the JSON Schema. For example, the optional field `term` becomes
 *
 *     { name: "term", type: { kind: "integer" }, isRequired: false, description: "The current term. …" }
 *
 * and each function in print-types.ts prints that in one language.
 */

import { mapValues, omit, pick, union } from "es-toolkit";

import { protocolSchema } from "#checker/real-code/protocol/schema.ts";

export type FieldType =
  | { readonly kind: "integer" | "string" | "boolean" }
  | { readonly kind: "list"; readonly item: FieldType }
  | { readonly kind: "enum" | "struct"; readonly name: string };

export interface Field {
  readonly name: string;
  readonly type: FieldType;
  readonly isRequired: boolean;
  readonly description: string;
}

export interface EnumType {
  readonly name: string;
  readonly description: string;
  readonly values: readonly string[];
}

export interface StructType {
  readonly name: string;
  readonly description: string;
  readonly fields: readonly Field[];
}

export interface ProtocolTypes {
  readonly enums: readonly EnumType[];
  /** Each struct comes after the structs that it contains, as C++ requires. */
  readonly structs: readonly StructType[];
}

/** The part of JSON Schema that the protocol uses. */
interface JsonSchema {
  readonly type?: string | readonly string[];
  readonly description?: string;
  readonly enum?: readonly string[];
  readonly allOf?: readonly JsonSchema[];
  readonly items?: JsonSchema;
  readonly properties?: Readonly<Record<string, JsonSchema>>;
  readonly required?: readonly string[];
}

/** The fields of a response that a kit fills in. The adapter reports all others, as its `State`. */
const outputFields = [
  "sent",
  "acked",
  "refused",
  "unknown",
  "reads",
  "jobs",
  "triggered",
  "errors",
];

/** A response with one of these fields has no other, so the kits write it without a type. */
const failureFields = ["panic", "escaped"];

/** The enum or struct that each field holds, if it holds one. */
const typeNamesByField: Readonly<Record<string, string>> = {
  op: "Op",
  ops: "Op",
  answers: "Op",
  forwards: "Op",
  network: "Network",
  limits: "Limit",
  kind: "JobKind",
  sent: "SentMessage",
  jobs: "ListedJob",
};

export function listProtocolTypes(): ProtocolTypes {
  const command = protocolSchema.$defs.command as JsonSchema;
  const hello = protocolSchema.$defs.helloAnswer as JsonSchema;
  const response = protocolSchema.$defs.answer as JsonSchema;
  const responseFields: Record<string, JsonSchema> = omit(response.properties!, failureFields);
  const job = findElementSchema(response, "jobs");

  const ops = union(listValues(command, "op"), listValues(hello, "ops"));
  const enums = [
    { name: "Op", description: "A command, or a capability that `hello` lists", values: ops },
    {
      name: "Network",
      description: "What a transport can do",
      values: listValues(hello, "network"),
    },
    {
      name: "Limit",
      description: "A known limit of a library",
      values: listValues(hello, "limits"),
    },
    { name: "JobKind", description: "What a background job does", values: listValues(job, "kind") },
  ];

  const state = { ...response, properties: omit(responseFields, outputFields) };
  const output = { ...response, properties: pick(responseFields, outputFields) };
  const structs = [
    toStruct("RawCommand", "One line of the adapter's input", command),
    toStruct("Hello", "What the adapter supports", hello),
    toStruct("State", "The state of a member. Each optional field enables more checks", state),
    toStruct("SentMessage", "A message in a response", findElementSchema(response, "sent")),
    toStruct("ListedJob", "A pending job in a response", job),
    toStruct("Output", "The part of a response that the kit fills in", output),
  ];
  return { enums, structs };
}

function toStruct(name: string, description: string, schema: JsonSchema): StructType {
  const fields = mapValues(schema.properties!, (field, fieldName) => ({
    name: fieldName,
    type: toFieldType(fieldName, unwrap(field)),
    isRequired: schema.required?.includes(fieldName) ?? false,
    description: field.description!,
  }));
  return { name, description, fields: Object.values(fields) };
}

function toFieldType(fieldName: string, schema: JsonSchema): FieldType {
  // A message never leaves a kit's process. Its body in the protocol is its position in the kit's list.
  if (fieldName === "body") return { kind: "integer" };

  if (schema.enum || schema.properties) {
    const name = typeNamesByField[fieldName];
    if (name === undefined) throw new Error(`the type of the field "${fieldName}" needs a name`);
    return { kind: schema.enum ? "enum" : "struct", name };
  }

  const type = [schema.type].flat().find((name) => name !== "null");
  switch (type) {
    case "array":
      return { kind: "list", item: toFieldType(fieldName, schema.items!) };
    case "integer":
    case "number":
      return { kind: "integer" };
    case "string":
    case "boolean":
      return { kind: type };
    default:
      throw new Error(`the kits cannot represent the field "${fieldName}"`);
  }
}

/** The protocol's schema wraps the type of each field in `allOf`, to give it a second description. */
const unwrap = (field: JsonSchema): JsonSchema => field.allOf?.[0] ?? field;

/** Returns the schema of a field, or of its elements if the field is a list. */
function findElementSchema(struct: JsonSchema, fieldName: string): JsonSchema {
  const schema = unwrap(struct.properties![fieldName]!);
  return schema.items ?? schema;
}

const listValues = (struct: JsonSchema, fieldName: string): readonly string[] =>
  findElementSchema(struct, fieldName).enum!;
