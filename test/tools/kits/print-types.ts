/**
 * Prints the protocol's types in the language of each kit. For example, the optional field `votersIndex`
 * becomes `VotersIndex *uint64` in Go, and `pub voters_index: Option<u64>` in Rust.
 *
 * The Go, Rust and Python code is laid out as their formatters would leave it, so that a developer needs
 * none of those languages to generate it.
 */

import { constantCase, pascalCase, snakeCase } from "es-toolkit";

import type { Field, FieldType, ProtocolTypes } from "./protocol-types.ts";

const notice = "Code generated from quorate's schema of the adapter protocol. DO NOT EDIT";

export function printGo({ enums, structs }: ProtocolTypes): string {
  const spelling = { integer: "uint64", string: "string", boolean: "bool", list: "[]%" };
  const stateFields = structs.find(({ name }) => name === "State")!.fields;
  const printField = (field: Field): string => {
    const { name, type, isRequired, description } = field;
    // A pointer tells a missing field from 0 or false. Only a member's state needs that distinction.
    const isPointer =
      stateFields.includes(field) &&
      !isRequired &&
      (type.kind === "integer" || name === "candidate");
    const goName = name === "id" ? "ID" : pascalCase(name);
    const goType = (isPointer ? "*" : "") + spell(type, spelling);
    const tag = `\`json:"${name}${isRequired ? "" : ",omitzero"}"\``;
    return `${comment("\t// ", description)}\n\t${goName} ${goType} ${tag}`;
  };

  return joinBlocks([
    comment("// ", notice),
    "package main",
    ...enums.flatMap(({ name, description, values }) => [
      `${comment("// ", description)}\ntype ${name} string`,
      values.map((value) => `const ${name}${pascalCase(value)} ${name} = "${value}"`).join("\n"),
    ]),
    ...structs.map(
      ({ name, description, fields }) =>
        `${comment("// ", description)}\ntype ${name} struct {\n${fields.map(printField).join("\n\n")}\n}`,
    ),
  ]);
}

export function printRust({ enums, structs }: ProtocolTypes): string {
  const spelling = { integer: "u64", string: "String", boolean: "bool", list: "Vec<%>" };
  const printVariant = (value: string, position: number): string[] => [
    ...(position === 0 ? ["    #[default]"] : []),
    `    #[serde(rename = "${value}")]`,
    `    ${pascalCase(value)},`,
  ];
  const printField = ({ name, type, isRequired, description }: Field): string[] => {
    const rustName = name === "type" ? "r#type" : snakeCase(name);
    const rustType = isRequired ? spell(type, spelling) : `Option<${spell(type, spelling)}>`;
    return [
      comment("    /// ", description),
      ...(isRequired ? [] : ['    #[serde(skip_serializing_if = "Option::is_none")]']),
      `    pub ${rustName}: ${rustType},`,
    ];
  };

  return joinBlocks([
    comment("//! ", notice),
    "use serde::{Deserialize, Serialize};",
    ...enums.map(({ name, description, values }) => [
      comment("/// ", description),
      "#[derive(Clone, Copy, Debug, Default, Eq, Hash, PartialEq, Deserialize, Serialize)]",
      `pub enum ${name} {`,
      ...values.flatMap(printVariant),
      "}",
    ]),
    ...structs.map(({ name, description, fields }) => [
      comment("/// ", description),
      "#[derive(Clone, Debug, Default, Deserialize, Serialize)]",
      '#[serde(default, rename_all = "camelCase")]',
      `pub struct ${name} {`,
      ...fields.flatMap(printField),
      "}",
    ]),
  ]);
}

/** Prints classes with public fields, since a record could not leave its optional fields out. */
export function printJava({ enums, structs }: ProtocolTypes): string {
  // `Number` accepts whichever of int and long the library uses.
  const list = "List<? extends %>";
  const spelling = { integer: "Number", string: "String", boolean: "Boolean", list };
  const printField = ({ name, type, description }: Field): string =>
    `${blockComment("    ", description)}\n    public ${spell(type, spelling)} ${name};`;

  return joinBlocks([
    comment("// ", notice),
    "package quorate.kit;",
    "import com.google.gson.annotations.SerializedName;\nimport java.util.List;",
    "/** The types of the protocol. A field that is null is left out of a response. */\npublic interface Protocol {",
    ...enums.map(({ name, description, values }) => [
      blockComment("  ", description),
      `  enum ${name} {`,
      ...values.map((value) => `    @SerializedName("${value}") ${constantCase(value)},`),
      "  }",
    ]),
    ...structs.map(({ name, description, fields }) => [
      blockComment("  ", description),
      `  final class ${name} {`,
      fields.map(printField).join("\n\n"),
      "  }",
    ]),
    "}",
  ]);
}

export function printPython({ enums, structs }: ProtocolTypes): string {
  const spelling = { integer: "int", string: "str", boolean: "bool", list: "list[%]" };
  const printField = ({ name, type, isRequired, description }: Field): string[] => {
    const pythonType = isRequired ? spell(type, spelling) : `NotRequired[${spell(type, spelling)}]`;
    return [comment("        # ", description), `        "${name}": ${pythonType},`];
  };

  return joinBlocks([
    `"""${notice}."""`,
    "from typing import Literal, NotRequired, TypedDict",
    ...enums.map(({ name, description, values }) => [
      comment("# ", description),
      `type ${name} = Literal[`,
      ...values.map((value) => `    "${value}",`),
      "]",
    ]),
    // The syntax of a class cannot declare the field "from", which is a keyword.
    ...structs.map(({ name, description, fields }) => [
      comment("# ", description),
      `${name} = TypedDict(`,
      `    "${name}",`,
      "    {",
      ...fields.flatMap(printField),
      "    },",
      ")",
    ]),
  ]);
}

/** Prints each enum as a union of strings, since Node.js cannot run TypeScript's `enum`. */
export function printTypeScript({ enums, structs }: ProtocolTypes): string {
  const spelling = { integer: "number", string: "string", boolean: "boolean", list: "%[]" };
  const printField = ({ name, type, isRequired, description }: Field): string[] => [
    blockComment("  ", description),
    isRequired
      ? `  ${name}: ${spell(type, spelling)};`
      : `  ${name}?: ${spell(type, spelling)} | undefined;`,
  ];

  return joinBlocks([
    comment("// ", notice),
    ...enums.map(({ name, description, values }) => [
      blockComment("", description),
      `export type ${name} = ${values.map((value) => `"${value}"`).join(" | ")};`,
    ]),
    ...structs.map(({ name, description, fields }) => [
      blockComment("", description),
      `export interface ${name} {`,
      ...fields.flatMap(printField),
      "}",
    ]),
  ]);
}

/** C++23 has no reflection, so each type comes with a function that lists its names for the kit. */
export function printCpp({ enums, structs }: ProtocolTypes): string {
  const spelling = {
    integer: "std::uint64_t",
    string: "std::string",
    boolean: "bool",
    list: "std::vector<%>",
  };
  const printField = ({ name, type, isRequired, description }: Field): string[] => {
    const cppType = isRequired ? spell(type, spelling) : `std::optional<${spell(type, spelling)}>`;
    return [comment("  /// ", description), `  ${cppType} ${snakeCase(name)}{};`];
  };

  return joinBlocks([
    comment("// ", notice),
    ...enums.map(({ name, description, values }) => [
      comment("/// ", description),
      `enum class ${name} {`,
      ...values.map((value) => `  ${snakeCase(value)},`),
      "};",
      `inline auto list_names(${name}) {`,
      "  return std::to_array<std::string_view>({",
      ...values.map((value) => `      "${value}",`),
      "  });",
      "}",
    ]),
    ...structs.map(({ name, description, fields }) => [
      comment("/// ", description),
      `struct ${name} {`,
      ...fields.flatMap(printField),
      "",
      "  void for_each_field(this auto& self, auto visit) {",
      ...fields.map((field) => `    visit("${field.name}", self.${snakeCase(field.name)});`),
      "  }",
      "};",
    ]),
  ]);
}

/** How a language writes each basic type. In `list`, a percent sign stands for the element's type. */
type Spelling = Readonly<Record<"integer" | "string" | "boolean" | "list", string>>;

function spell(type: FieldType, spelling: Spelling): string {
  if (type.kind === "list") return spelling.list.replace("%", spell(type.item, spelling));
  return "name" in type ? type.name : spelling[type.kind];
}

/** Wraps a description into lines of at most 100 characters that begin with `prefix`. */
function comment(prefix: string, description: string): string {
  const line = new RegExp(String.raw`\S.{0,${99 - prefix.length}}(?= |$)`, "g");
  const lines = `${description}.`.match(line)!;
  return lines.map((text) => prefix + text).join("\n");
}

function blockComment(indent: string, description: string): string {
  const oneLine = `${indent}/** ${description}. */`;
  if (oneLine.length <= 100) return oneLine;
  return `${indent}/**\n${comment(`${indent} * `, description)}\n${indent} */`;
}

/** Separates blocks by blank lines. A block is a text, or a list of lines. */
const joinBlocks = (blocks: readonly (string | readonly string[])[]): string =>
  `${blocks.map((block) => [block].flat().join("\n")).join("\n\n")}\n`;
