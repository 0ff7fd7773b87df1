/**
 * Validates the custom state (`own`), message types and inputs that a module declares. For example:
 *
 *     own: { isAsleep: false },
 *     messages: { MsgWake: ["why"] },
 *     inputs: { promote: { peer: "any" } },
 *
 * The declarations are checked once, when the module is loaded. `findUndeclaredName` then checks
 * the results of its steps, so that a typo such as `own.isAslep` is an error instead of a new
 * field.
 */

import { isPlainObject } from "es-toolkit";

import { findModuleCustomStateProblem } from "#checker/model-check/modules/step/result-schema.ts";
import type { ModuleDeclarations } from "#checker/model-check/modules/types.ts";
import { classifyOwnField } from "#model/cluster/keys/numbered-fields.ts";
import type { NodeInput, RaftStepResult } from "#model/raft/inputs.ts";
import { isMessageType } from "#model/raft/message.ts";

/** The kinds of input that every module gets. */
export const builtInInputKinds = Object.keys({
  tick: true,
  deliver: true,
  propose: true,
  transferLeader: true,
  resumeApply: true,
  readIndex: true,
  restart: true,
} satisfies Record<Exclude<NodeInput["kind"], "input">, true>);

type Declared = Partial<Record<"own" | "messages" | "inputs", unknown>>;

/** Describes the first malformed declaration, beginning with the name of its field, or returns null. */
export function findDeclarationProblem({
  own,
  messages = {},
  inputs = {},
}: Declared): string | null {
  return findOwnProblem(own) ?? findMessagesProblem(messages) ?? findInputsProblem(inputs);
}

function findOwnProblem(own: unknown): string | null {
  const problem = findModuleCustomStateProblem(own);
  if (problem !== null) return problem;

  // A search renumbers the fields whose names say that they hold a term or an index. But a node
  // omits `own` while it has the declared value, so a term or an index in that value would not be
  // renumbered.
  for (const [name, value] of Object.entries(own ?? {})) {
    const kind = classifyOwnField(name);
    if (kind && [value].flat().some((each) => typeof each === "number" && each > 0))
      return `own.${name}: expected 0 at first, because its name says that it holds ${kind === "term" ? "a term" : "an index"}. Rename it if it does not`;
  }
  return null;
}

function findMessagesProblem(messages: unknown): string | null {
  if (!isPlainObject(messages)) return 'messages: expected an object such as { MsgWake: ["why"] }';
  for (const [type, fields] of Object.entries(messages)) {
    if (!/^Msg[A-Z]\w*$/.test(type)) return `messages.${type}: expected a name such as MsgWake`;
    if (!Array.isArray(fields) || !fields.every(isName))
      return `messages.${type}: expected an array with the names of its fields in message.own`;
  }
  return null;
}

function findInputsProblem(inputs: unknown): string | null {
  if (!isPlainObject(inputs)) return "inputs: expected an object such as { promote: {} }";
  for (const [name, declared] of Object.entries(inputs)) {
    const problem = findInputProblem(name, declared);
    if (problem !== null) return problem;
  }
  return null;
}

const isName = (name: unknown): boolean => typeof name === "string" && /^[a-z]\w*$/i.test(name);

function findInputProblem(name: string, declared: unknown): string | null {
  const path = `inputs.${name}`;
  if (!isName(name) || [...builtInInputKinds, "input"].includes(name))
    return `${path}: expected a name of letters and digits that no built-in input has`;
  if (!isPlainObject(declared))
    return `${path}: expected an object, which may have peer and values`;

  const { peer = "any", values, ...others } = declared as Record<string, unknown>;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) return `${path}.${unknown}: unknown field; expected peer or values`;
  if (peer !== "any" && peer !== "down") return `${path}.peer: expected "any" or "down"`;
  if (peer === "down" && "values" in declared)
    return `${path}.values: a notice that a peer is down has none, because each would be certain to come`;

  if (values === undefined) return null;
  if (Array.isArray(values) && values.length > 0 && values.every(isInputValue)) return null;
  return `${path}.values: expected a non-empty array of integers, booleans or words`;
}

const isInputValue = (value: unknown): boolean =>
  typeof value === "boolean" || Number.isSafeInteger(value) || isName(value);

/** Describes the first field or type of message in a valid result that its module has not declared. */
export function findUndeclaredName(
  { node, sent }: RaftStepResult,
  { own, messages = {} }: ModuleDeclarations,
): string | null {
  const field = Object.keys(node.own ?? {}).find((name) => !Object.hasOwn(own ?? {}, name));
  if (field !== undefined)
    return `node.own.${field}: unknown field; expected variant.own to give its initial value`;
  for (const [i, { type, own: fields }] of sent.entries()) {
    const declared = Object.hasOwn(messages, type) ? messages[type]! : null;
    if (declared === null && !isMessageType(type))
      return `sent[${i}].type: expected a type of etcd or of variant.messages, got ${JSON.stringify(type)}`;
    const problem = findModuleCustomStateProblem(fields);
    if (problem !== null) return `sent[${i}].${problem}`;
    const field = Object.keys(fields ?? {}).find((name) => !declared?.includes(name));
    if (field !== undefined)
      return `sent[${i}].own.${field}: unknown field; expected variant.messages.${type} to list it`;
  }
  return null;
}
