/**
 * Finds the code of a module that is no part of its protocol, and so need not run for a check to pass.
 *
 *     const isWitness = (id) => id === 3;
 *     export const variant = {
 *       invariants: [{ checkState: ({ members }) => members.some(…isWitness…) ? "a witness leads" : null }],
 *       step(node, input, rules, base) { … },
 *     };
 *
 * A _specification_ is an invariant, `allowsStart` or `init`. In a correct design, the branch that reports a
 * violation never runs. So specifications are exempt from coverage, and so is a helper such as `isWitness`,
 * unless the step can reach that helper too.
 *
 * Names are compared without their scopes. If the step has a variable with the name of a helper, we take
 * that for a use of the helper, which then has to run.
 */

import type { AnyNode, Node, Program } from "acorn";
import { ancestor, simple } from "acorn-walk";

import {
  hasKey,
  isNamed,
  liesInside,
  listsExports,
} from "#checker/model-check/modules/lint/syntax.ts";

/** A named function, class, object or array, and the places that mention its name. */
interface Helper {
  readonly name: string;
  readonly code: Node;
  readonly uses: readonly Node[];
}

/** Lists the specifications of a compiled module, and the helpers that only they can reach. */
export function listSpecificationCode(program: Program): Node[] {
  const specifications = listSpecifications(program);
  const helpers = listHelpers(program, specifications);
  const reachable = addReachableHelpers(specifications, helpers);
  return [...removeSharedHelpers(reachable, specifications, helpers)];
}

function listSpecifications(program: Program): Node[] {
  // A module may take its step from another, as in `const variant = { ...other, init }`. If two
  // files declare that name, esbuild appends a number to one.
  const variants: Node[] = [];
  simple(program, {
    VariableDeclarator({ id, init }) {
      if (init && id.type === "Identifier" && /^variant\d*$/.test(id.name)) variants.push(init);
    },
  });

  const specifications: AnyNode[] = [];
  simple(program, {
    ObjectExpression(object) {
      const find = (...names: string[]) =>
        object.properties.filter((each) => hasKey(each, ...names));
      const isInvariant = find("checkState", "checkTransition").length > 0;
      const isModule = find("step", "quorum").length > 0 || variants.includes(object);

      if (isInvariant) specifications.push(object);
      specifications.push(...find("allowsStart"));
      // These two names are common enough to mean something else in another object.
      if (isModule) specifications.push(...find("invariants", "init"));
    },
  });

  // A step that calls `variant.init(node)`, as it might on a restart, makes that function a part of itself.
  const used: string[] = [];
  simple(program, {
    MemberExpression({ property }) {
      if (property.type === "Identifier" && !liesInside(property, specifications))
        used.push(property.name);
    },
  });
  return specifications.filter((each) => !hasKey(each, ...used));
}

function listHelpers(program: Program, specifications: readonly Node[]): Helper[] {
  const usesByName = groupUsesByName(program);
  const helpers: Helper[] = [];
  const add = (name: string, code: Node) =>
    helpers.push({ name, code, uses: usesByName.get(name) ?? [] });

  simple(program, {
    FunctionDeclaration(declaration) {
      if (declaration.id !== null) add(declaration.id.name, declaration);
    },
    VariableDeclarator({ id, init }) {
      if (id.type === "Identifier" && init && isReachedOnlyByName(init, helpers, specifications))
        add(id.name, init);
    },
  });
  return helpers;
}

function groupUsesByName(program: Program): Map<string, Node[]> {
  const usesByName = new Map<string, Node[]>();
  ancestor(program, {
    Identifier(identifier, _state, ancestors) {
      // esbuild's list of exports mentions every exported name. That is not a use, except for
      // `variant`, which is the only export that a check runs.
      const isUnusedExport =
        listsExports(ancestors[1]!) && !ancestors.some((each) => hasKey(each, "variant"));
      if (isUnusedExport) return;
      usesByName.set(identifier.name, [...(usesByName.get(identifier.name) ?? []), identifier]);
    },
  });
  return usesByName;
}

const inertValueTypes = [
  "ArrowFunctionExpression",
  "FunctionExpression",
  "ClassExpression",
  "ObjectExpression",
  "ArrayExpression",
];

/**
 * Tests whether the functions in a variable's initial value can be reached only through that variable.
 * A call may put them elsewhere, as `const n = handlers.push((x) => …)` does. Two kinds of call are trusted:
 *
 *     const tools = Object.freeze({ f: (x) => … });
 *     const rule = makeInvariant((x) => …);    // a helper defined above, with a specification in its code
 */
function isReachedOnlyByName(
  value: AnyNode,
  helpersAbove: readonly Helper[],
  specifications: readonly Node[],
): boolean {
  if (value.type !== "CallExpression") return inertValueTypes.includes(value.type);

  const { callee } = value;
  if (callee.type === "MemberExpression") return isNamed(callee.property, "freeze");
  const called = helpersAbove.filter(({ name }) => isNamed(callee, name)).map(({ code }) => code);
  return specifications.some((specification) => liesInside(specification, called));
}

/** Returns the specifications, and every helper that they refer to, directly or through other helpers. */
function addReachableHelpers(
  specifications: readonly Node[],
  helpers: readonly Helper[],
): Set<Node> {
  const reachable = new Set(specifications);
  // A loop over a set also visits what is added meanwhile.
  for (const user of reachable)
    for (const { code, uses } of helpers)
      if (uses.some((use) => liesInside(use, [user]))) reachable.add(code);
  return reachable;
}

/** Removes each helper that non-exempt code uses, then the helpers that those use, and so on. */
function removeSharedHelpers(
  reachable: ReadonlySet<Node>,
  specifications: readonly Node[],
  helpers: readonly Helper[],
): Set<Node> {
  const exempt = new Set(reachable);
  const isShared = ({ code, uses }: Helper): boolean =>
    exempt.has(code) &&
    !specifications.includes(code) &&
    uses.some((use) => !liesInside(use, exempt));

  for (let shared = helpers.find(isShared); shared; shared = helpers.find(isShared))
    exempt.delete(shared.code);
  return exempt;
}
