/**
 * Makes sure that a module which chooses its own election timeouts also gives each member's first
 * timeout.
 *
 * Suppose that a member waits two more ticks once it has granted a vote. In a scenario whose
 * members have already voted, etcd's timeouts would be too short, and a bound on the recovery time
 * could hold falsely. Only the module's author knows the right timeouts, so `init` must return
 * them.
 *
 * We detect such a module in two ways. We read its code, because a search may never take the step
 * that sets a timeout. And we watch its steps, because the code does not reveal a computed field
 * name, or the helpers of an object that was passed to the API.
 */

import type { AnyNode } from "acorn";
import { findNodeAfter } from "acorn-walk";
import { attempt } from "es-toolkit";

import type { StepFunctionCall } from "#model/raft/inputs.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { isNamed, parseCode, parseFunction } from "./syntax.ts";

/** Throws a `UsageError` as soon as a module sets a timeout, although its `init` has returned none. */
export class FirstTimeoutGuard {
  private readonly codeWritesTimeouts: boolean;
  /** The IDs of the members that began with one of etcd's timeouts, because `init` gave them none. */
  private readonly withEtcdTimeouts = new Set<number>();

  /** @param code - A bundled file, or the text of a step function. */
  constructor(
    private readonly file: string,
    code: string,
  ) {
    this.codeWritesTimeouts = writesTimeouts(code);
  }

  /** Records that `init` has given a member no timeout. Throws if the module's code sets timeouts. */
  acceptEtcdTimeout(member: number): void {
    if (this.codeWritesTimeouts) throw this.createError();
    this.withEtcdTimeouts.add(member);
  }

  checkStep(call: StepFunctionCall): void {
    if (this.withEtcdTimeouts.has(call.node.id) && setsOwnTimeout(call)) throw this.createError();
  }

  private createError(): UsageError {
    return new UsageError(
      `${this.file}: variant.init: the module sets election timeouts; expected an init that returns the timeout with which a running member begins.`,
      "It is called with each timeout that etcd could have drawn. For example:",
      "  init: (node) => ({ timeout: node.timeout }),      if the module takes each draw as it is",
      "  init: (node) => ({ timeout: 2 * node.timeout }),  if it doubles them",
    );
  }
}

/**
 * Tests whether a step sets a timeout that etcd could not have: etcd keeps its timeout, or takes
 * one of the random `draws` unchanged.
 */
function setsOwnTimeout({ node, input, result }: StepFunctionCall): boolean {
  const { timeout } = result.node;
  return timeout !== node.timeout && !input.draws.slice(0, result.drawn).includes(timeout);
}

/** Tests whether code writes a field `timeout` or `draws`. Reading one does not count. */
function writesTimeouts(code: string): boolean {
  const parsed = attempt(() => parseCode(code))[1] ?? parseFunction(code);
  if (parsed === null) return false;
  return findNodeAfter(parsed.program, 0, (_, node) => isWrite(node)) !== undefined;
}

function isWrite(node: AnyNode): boolean {
  if (node.type === "ObjectExpression") return node.properties.some(definesTimeoutField);
  if (node.type === "AssignmentExpression") return isTimeoutField(node.left);
  return node.type === "UpdateExpression" && isTimeoutField(node.argument);
}

function definesTimeoutField(property: AnyNode): boolean {
  if (property.type !== "Property" || !isTimeoutKey(property.key)) return false;

  // `draws: input.draws` only passes the random timeouts on to `base`, so it is not a write.
  const { value } = property;
  return !(value.type === "MemberExpression" && isNamed(value.property, "draws"));
}

const isTimeoutField = (node: AnyNode): boolean =>
  node.type === "MemberExpression" && isTimeoutKey(node.property);

function isTimeoutKey(key: AnyNode): boolean {
  const names = ["timeout", "draws"];
  return key.type === "Literal" ? names.includes(String(key.value)) : isNamed(key, ...names);
}
