/**
 * The lint rule for misspelled roles, types of message and kinds of input. It finds the strings that the
 * code matches with such a field, in any of these ways:
 *
 *     node.role === "Leader"                    switch (input.kind) { case "timeout": … }
 *     ["MsgVot"].includes(message.type)         { type: "MsgVot", … }
 *     isMessage(input, "MsgVot")                send(result, to, "MsgVot")
 */

import type { AnyNode, AssignmentProperty, CallExpression, Literal, Property } from "acorn";
import { simple } from "acorn-walk";

import { builtInInputKinds } from "#checker/model-check/modules/declarations/declarations.ts";
import { messageTypes } from "#model/raft/message.ts";
import type { Role } from "#model/raft/node.ts";
import { findCalledHelper } from "./lint-calls.ts";
import type { Mistake, ParsedCode } from "./syntax.ts";

export interface UnknownName extends Mistake {
  readonly name: string;
}

/** A field that has a fixed set of values. */
interface EnumField {
  readonly noun: string;
  readonly known: readonly string[];
  /** Matches an expression that reads it. esbuild adds a number to a name that is taken, as in `role2`. */
  readonly pattern: RegExp;
}

const roles = Object.keys({
  follower: true,
  preCandidate: true,
  candidate: true,
  leader: true,
} satisfies Record<Role, true>);

const messageType: EnumField = { noun: "message type", known: messageTypes, pattern: /\btype\d*$/ };
const enumFields: readonly EnumField[] = [
  messageType,
  { noun: "role", known: roles, pattern: /\brole\d*$/ },
  { noun: "kind of input", known: builtInInputKinds, pattern: /^input\d*\??\.kind$/ },
];

/** An expression that should be a value of a field, or a collection of such values. */
interface Match {
  readonly field: EnumField;
  readonly value: AnyNode;
}

/** The initial value of each variable. It is null if there is none, or if several have that name. */
type Variables = ReadonlyMap<string, AnyNode | null>;

export function listUnknownNames(code: ParsedCode): UnknownName[] {
  const variables = collectVariables(code);
  const fieldsByLiteral = new Map<Literal, EnumField>();
  for (const { field, value } of listMatches(code))
    for (const literal of listStrings(value, variables)) fieldsByLiteral.set(literal, field);

  // A module may have objects of its own with a `type` or a `role`. To avoid false alarms, we
  // accept any string that the code also uses in some other way.
  const usedOtherwise = new Set<unknown>();
  simple(code.program, {
    Literal(literal) {
      if (!fieldsByLiteral.has(literal)) usedOtherwise.add(literal.value);
    },
    Property(property) {
      if (setsMessageType(property, code)) return;
      for (const { value } of listStrings(property.value, variables)) usedOtherwise.add(value);
    },
  });

  return [...fieldsByLiteral].flatMap(([node, { noun, known }]) => {
    const name = String(node.value);
    if (known.includes(name) || usedOtherwise.has(name)) return [];
    return {
      problem: `there is no ${noun} "${name}"; expected one of ${known.join(", ")}`,
      node,
      name,
    };
  });
}

function listMatches(code: ParsedCode): Match[] {
  const matches: Match[] = [];
  simple(code.program, {
    BinaryExpression({ left, operator, right }) {
      const isEquality = /^[!=]=/.test(operator);
      if (isEquality)
        matches.push(...matchWith(left, right, code), ...matchWith(right, left, code));
    },
    SwitchStatement({ discriminant, cases }) {
      for (const { test } of cases) if (test) matches.push(...matchWith(discriminant, test, code));
    },
    Property(property) {
      if (setsMessageType(property, code))
        matches.push({ field: messageType, value: property.value });
    },
    CallExpression: (call) => matches.push(...listMatchesInCall(call, code)),
  });
  return matches;
}

function listMatchesInCall(call: CallExpression, code: ParsedCode): Match[] {
  const { callee, arguments: args } = call;
  if (callee.type === "MemberExpression" && /\.(includes|has)$/.test(code.textOf(callee)))
    return args[0] ? matchWith(args[0], callee.object, code) : [];

  // After a spread, the position of an argument is unknown.
  if (args.some(({ type }) => type === "SpreadElement")) return [];
  const toMatch = (value: AnyNode): Match => ({ field: messageType, value });
  switch (findCalledHelper(call, code)) {
    case "isMessage":
      return args.slice(1).map(toMatch);
    case "send":
      return args.slice(2, 3).map(toMatch);
    default:
      return [];
  }
}

/** Returns a match if `expression` reads one of the fields, and otherwise none. */
function matchWith(expression: AnyNode, value: AnyNode, { textOf }: ParsedCode): Match[] {
  const text = textOf(expression);
  // Neither `node.own.role` nor `typeof message.type` has the values of Raft's field.
  if (/\b(own|typeof)\b/.test(text)) return [];
  const field = enumFields.find(({ pattern }) => pattern.test(text));
  return field === undefined ? [] : [{ field, value }];
}

const setsMessageType = (
  { key, value }: Property | AssignmentProperty,
  { textOf }: ParsedCode,
): boolean => textOf(key) === "type" && textOf(value).startsWith('"Msg');

function collectVariables({ program, textOf }: ParsedCode): Variables {
  const variables = new Map<string, AnyNode | null>();
  simple(program, {
    VariableDeclarator({ id, init = null }) {
      const name = textOf(id);
      variables.set(name, variables.has(name) ? null : init);
    },
  });
  return variables;
}

/** Lists the strings in `"a"`, `["a", "b"]` or `new Set(["a", "b"])`, or in a variable that holds one. */
function listStrings(expression: AnyNode, variables: Variables): Literal[] {
  const value = expression.type === "Identifier" ? variables.get(expression.name) : expression;
  const list = value?.type === "NewExpression" ? value.arguments[0] : value;
  const items = list?.type === "ArrayExpression" ? list.elements : [value];
  return items
    .filter((item) => item?.type === "Literal")
    .filter((literal) => typeof literal.value === "string");
}
