/**
 * The lint rules for the arguments of a module's step. They find a field that does not exist, as in
 * `node.leader`, and a rule that is given an impossible value, as in `{ ...rules, readOnly: "lease" }`.
 */

import type { AnyNode, Function as FunctionNode, ObjectExpression, Property } from "acorn";
import { simple } from "acorn-walk";

import type { NodeInput } from "#model/raft/inputs.ts";
import {
  optionalRuleDefinitions,
  requiredRuleDefinitions,
  type ClusterSettings,
  type RaftRuleDefinition,
} from "#model/raft/rules.ts";
import { createResultSchemas } from "./result-schema.ts";
import type { Mistake, ParsedCode } from "./syntax.ts";

type FieldOfAny<Union> = Union extends unknown ? keyof Union : never;

// These two lists are written as records, so that to omit a field is a compile error.

/** A step never sees `name`, because the name of a module's own input becomes its `kind`. Nor does it see `upgrades`. */
const inputFields = Object.keys({
  kind: true,
  draws: true,
  fires: true,
  message: true,
  change: true,
  to: true,
  context: true,
  advance: true,
  peer: true,
  value: true,
} satisfies Record<Exclude<FieldOfAny<NodeInput>, "name" | "upgrades">, true>);

const settingFields = Object.keys({
  members: true,
  electionTick: true,
  heartbeatTick: true,
  maxInflight: true,
  oneEntryPerAppend: true,
} satisfies Record<keyof ClusterSettings, true>);

const ruleDefinitions: Record<string, RaftRuleDefinition> = {
  ...requiredRuleDefinitions,
  ...optionalRuleDefinitions,
};
const rulesFields = [...Object.keys(ruleDefinitions), ...settingFields, "module", "quorum"];

export function listUnknownFields(code: ParsedCode): Mistake[] {
  const mistakes: Mistake[] = [];
  simple(code.program, {
    ObjectExpression(object) {
      const step = findStepOfModule(object, code);
      if (step !== null) mistakes.push(...listMistakesInStep(step, code));
    },
  });
  return mistakes;
}

/** Returns the function of an object such as `{ extends: …, step(…) { … } }`, or null for any other. */
function findStepOfModule(object: ObjectExpression, { textOf }: ParsedCode): FunctionNode | null {
  const properties = object.properties.filter((each) => each.type === "Property");
  const find = (name: string) => properties.find(({ key }) => textOf(key) === name)?.value;
  const step = find("step");
  return find("extends") && step && "params" in step ? step : null;
}

function listMistakesInStep(step: FunctionNode, code: ParsedCode): Mistake[] {
  const { textOf } = code;
  // Names are enough to recognize the arguments, since esbuild renames any variable that shadows one.
  const [node, input, rules] = step.params.map(textOf);
  const schemas = createResultSchemas(1);
  const fieldsByExpression = new Map([
    [node, Object.keys(schemas.node.properties)],
    [input, inputFields],
    [`${input}.message`, Object.keys(schemas.message.properties)],
    [rules, rulesFields],
  ]);

  const mistakes: Mistake[] = [];
  simple(step.body, {
    MemberExpression({ object, property, computed }) {
      const fields = fieldsByExpression.get(textOf(object));
      if (fields && !computed) mistakes.push(...checkField(textOf(object), property, fields));
    },
    ObjectExpression({ properties: [first, ...overrides] }) {
      if (rules === undefined || first === undefined || textOf(first) !== `...${rules}`) return;
      for (const override of overrides) {
        if (override.type !== "Property" || override.computed) continue;
        mistakes.push(
          ...checkField(rules, override.key, rulesFields),
          ...checkRuleValue(override, code),
        );
      }
    },
  });
  return mistakes;
}

function checkField(owner: string, key: AnyNode, fields: readonly string[]): Mistake[] {
  // Every object also has methods such as `hasOwnProperty`.
  if (key.type !== "Identifier" || fields.includes(key.name) || key.name in Object.prototype)
    return [];
  const problem = `${owner} has no field "${key.name}"; expected one of ${fields.join(", ")}`;
  return [{ problem, node: key }];
}

function checkRuleValue({ key, value }: Property, { textOf }: ParsedCode): Mistake[] {
  const allowed: readonly unknown[] | undefined = ruleDefinitions[textOf(key)]?.values;
  if (allowed === undefined || value.type !== "Literal" || allowed.includes(value.value)) return [];
  const problem = `${textOf(key)} cannot be ${value.raw}; expected one of ${allowed.join(", ")}`;
  return [{ problem, node: value }];
}
