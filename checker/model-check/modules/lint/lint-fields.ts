/**
 * The lint rule for misspelled fields of a step's arguments. For example, a node has `lead`, but no
 * `leader`. So `node.leader === 0` is always false, and the code that it guards silently never
 * runs.
 */

import type { AnyNode, Function as FunctionNode, ObjectExpression } from "acorn";
import { simple } from "acorn-walk";

import { rulesFields } from "#checker/model-check/modules/step/known-rules.ts";
import {
  createResultSchemas,
  inputFields,
} from "#checker/model-check/modules/step/result-schema.ts";
import type { Mistake, ParsedCode } from "./syntax.ts";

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

function listMistakesInStep(step: FunctionNode, { textOf }: ParsedCode): Mistake[] {
  // Names are enough to recognize the arguments, since esbuild renames any variable that shadows one.
  const [node, input, rules] = step.params.map(textOf);
  /** Only the names of the fields are needed, so the size of the cluster does not matter. */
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
