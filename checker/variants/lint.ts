/**
 * Finds mistakes in the code of a module or a property that a search would reveal late or never:
 * a name that does not exist, and a call of a helper with too few arguments.
 */

import { parse, type AnyNode, type Literal, type Node } from "acorn";
import { simple } from "acorn-walk";
import { attempt, isFunction } from "es-toolkit";

import type { NodeInput } from "../../model/raft/inputs.ts";
import { messageTypes } from "../../model/raft/message.ts";
import type { Role } from "../../model/raft/node.ts";
import { describeHelperCall, helperParameters, type HelperName } from "./helper-calls.ts";

const roles: Record<Role, 0> = { follower: 0, preCandidate: 0, candidate: 0, leader: 0 };
const inputKinds: Record<NodeInput["kind"], 0> = {
  tick: 0,
  deliver: 0,
  propose: 0,
  transferLeader: 0,
  resumeApply: 0,
  readIndex: 0,
  restart: 0,
};

/** The fields with fixed values, each with the pattern of the expressions that read it. */
const fields = [
  { pattern: /\btype\d*$/, noun: "message type", known: messageTypes },
  { pattern: /\brole\d*$/, noun: "role", known: Object.keys(roles) },
  { pattern: /^input\d*\??\.kind$/, noun: "kind of input", known: Object.keys(inputKinds) },
];

interface Mistake {
  readonly problem: string;
  readonly node: Node;
}

/** Describes the first mistake in the functions of an object that was passed to the API, if any. */
export const findMistakeInFunctions = (object: object): string | null =>
  Object.values(object)
    .filter(isFunction)
    // The text is that of an expression, of a method, or of native code, which cannot be parsed.
    .flatMap((each) => [`(${String(each)})`, `({${String(each)}})`])
    .flatMap((code) => attempt(() => listMistakes(code))[1] ?? [])[0]?.problem ?? null;

export function listMistakes(code: string): Mistake[] {
  const program = parse(code, { ecmaVersion: "latest", locations: true });
  const textOf = ({ start, end }: Node): string => code.slice(start, end);
  const constants = new Map<string, AnyNode | null | undefined>();
  simple(program, {
    VariableDeclarator: ({ id, init }) =>
      constants.set(textOf(id), constants.has(textOf(id)) ? null : init),
  });
  /** Lists the strings in a literal, an array or a set, or in a variable that holds one. */
  function listStrings(given: AnyNode | null | undefined): Literal[] {
    const node = given?.type === "Identifier" ? constants.get(given.name) : given;
    const list = node?.type === "NewExpression" ? node.arguments[0] : node;
    const items = list?.type === "ArrayExpression" ? list.elements : [node];
    return items
      .filter((item) => item?.type === "Literal")
      .filter(({ value }) => typeof value === "string");
  }

  const mistakes: Mistake[] = [];
  const compared = new Map<Literal, (typeof fields)[number]>();
  const [strings, stored]: [Literal[], Literal[]] = [[], []];
  function compare(expression: string, values: readonly (AnyNode | null | undefined)[]): void {
    const field = fields.find(({ pattern }) => pattern.test(expression));
    if (field === undefined || /\b(own|typeof)\b/.test(expression)) return;
    for (const literal of values.flatMap(listStrings)) compared.set(literal, field);
  }
  simple(program, {
    Literal: (literal) => strings.push(literal),
    Property({ key, value }) {
      if (textOf(key) === "type" && /^"Msg/.test(textOf(value))) compare("type", [value]);
      else stored.push(...listStrings(value));
    },
    BinaryExpression({ left, operator, right }) {
      if (!/^[!=]=/.test(operator)) return;
      compare(textOf(left), [right]);
      compare(textOf(right), [left]);
    },
    SwitchStatement: ({ discriminant, cases }) =>
      compare(
        textOf(discriminant),
        cases.map(({ test }) => test),
      ),
    CallExpression(node) {
      const { callee, arguments: args } = node;
      if (callee.type === "MemberExpression" && /\.(includes|has)$/.test(textOf(callee)) && args[0])
        compare(textOf(args[0]), [callee.object]);
      // This is how esbuild refers to an import from "quorate".
      const name = /\bimport_quorate\d*\.(\w+)$/.exec(textOf(callee))?.[1] as HelperName;
      if (!(name in helperParameters) || args.some(({ type }) => type === "SpreadElement")) return;
      const required = helperParameters[name].filter((parameter) => !parameter.endsWith("?"));
      if (args.length < required.length)
        mistakes.push({
          problem: describeHelperCall(name, `${required[args.length]} is missing`),
          node,
        });
      if (name === "isMessage") compare("type", args.slice(1));
      if (name === "send") compare("type", [args[2]]);
    },
  });

  // A string that the code also uses in another way may be the type or role of an object of its own.
  const others = [...stored, ...strings.filter((literal) => !compared.has(literal))];
  for (const [node, { noun, known }] of compared) {
    const name = node.value as string;
    if ([...known, ...others.map(({ value }) => value)].includes(name)) continue;
    const hint = known.join(", ");
    mistakes.push({ problem: `there is no ${noun} "${name}"; expected one of ${hint}`, node });
  }
  return mistakes;
}
