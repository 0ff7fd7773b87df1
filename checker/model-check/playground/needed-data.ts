/**
 * Removes from a module's script the imported JSON that its code never reads, because a page gets shared.
 *
 *     import config from "./config.json";     { "raft": { "rounds": 2, "peers": [] }, "token": "…" }
 *     … config.raft.rounds …                  { "raft": { "rounds": 2 } }
 *
 * A value that the code uses in any other way, such as by passing it on, is kept whole. If that is an entire
 * file, nothing shows which parts are needed, so there is no page.
 */

import { parse, type AnyNode, type Comment, type Expression } from "acorn";
import { ancestor } from "acorn-walk";

import { toPlainLine } from "#traces/util/escape.ts";
import { UsageError } from "#traces/util/usage-error.ts";

/** The keys that lead to a value which the code uses whole, such as ["raft", "rounds"]. */
type Path = readonly string[];

/**
 * @param script - The output of esbuild, which begins the code of each file with a comment that names it.
 * @throws UsageError if the code uses a JSON file as a whole.
 */
export function removeUnreadJson(script: string): string {
  const comments: Comment[] = [];
  const program = parse(script, { ecmaVersion: "latest", onComment: comments });
  const headings = comments.filter(
    ({ type, start }) => type === "Line" && script[start - 1] === "\n",
  );

  // Cutting from the end keeps the earlier positions valid, and drops the uses in what is cut.
  let pruned = script;
  for (const statement of program.body.toReversed()) {
    const file = headings.findLast(({ end }) => end < statement.start)?.value.trim() ?? "";
    if (!/\.json\b(?![./])|^<data:application\/json/.test(file)) continue;
    if (statement.type !== "VariableDeclaration") continue;

    for (const { id, init } of statement.declarations.toReversed()) {
      if (id.type !== "Identifier" || !init || init.type === "Literal") continue;
      const paths = listReadPaths(pruned, id.name);
      // esbuild also gives a variable of its own to each field that is imported by name.
      const isEntireFile = /_default\d*$|^(require|init)_/.test(id.name);
      if (isEntireFile && needsAll(init, paths)) throw createWholeFileError(file);
      pruned =
        pruned.slice(0, init.start) + keepPaths(init, paths, script) + pruned.slice(init.end);
    }
  }
  return pruned;
}

const createWholeFileError = (file: string): UsageError =>
  new UsageError(
    `${toPlainLine(file)}: the module uses this file as a whole, so a page would hold all of it. Import it, and name each field that you need, as in config.rounds.`,
  );

function listReadPaths(script: string, variable: string): Path[] {
  const paths: Path[] = [];
  ancestor(parse(script, { ecmaVersion: "latest" }), {
    Identifier({ name }, _, ancestors) {
      if (name === variable) paths.push(...followReads(ancestors));
    },
  });
  return paths;
}

/** Returns what the code reads of the last of these nested nodes, which is an expression. */
function followReads(ancestors: readonly AnyNode[]): Path[] {
  const [node, parent] = [ancestors.at(-1), ancestors.at(-2)];
  if (parent?.type === "MemberExpression" && parent.object === node) {
    const key = readKey(parent.property, parent.computed);
    if (key !== null) return followReads(ancestors.slice(0, -1)).map((path) => [key, ...path]);
  }
  if (parent?.type === "VariableDeclarator" && parent.id.type === "ObjectPattern") {
    const keys = parent.id.properties.map((field) =>
      field.type === "Property" ? readKey(field.key, field.computed) : null,
    );
    if (keys.every((key) => key !== null)) return keys.map((key) => [key]);
  }
  return [[]];
}

/** Returns null if a key is only known when the code runs. */
function readKey(key: AnyNode, isComputed: boolean): string | null {
  if (key.type === "Literal") return String(key.value);
  return key.type === "Identifier" && !isComputed ? key.name : null;
}

/** A method, such as `hasOwnProperty`, may look at any field. */
const needsAll = (value: Expression, paths: readonly Path[]): boolean =>
  value.type !== "ObjectExpression" ||
  paths.some(([key]) => key === undefined || key in Object.prototype);

/** Returns the code of a JSON value with only the parts to which `paths` lead. */
function keepPaths(value: Expression, paths: readonly Path[], script: string): string {
  if (value.type !== "ObjectExpression" || needsAll(value, paths))
    return script.slice(value.start, value.end);

  const fields = value.properties.flatMap((field) => {
    if (field.type !== "Property") return [];
    const key = readKey(field.key, field.computed);
    const below = paths.filter(([first]) => first === key).map((path) => path.slice(1));
    if (below.length === 0) return [];
    return `${JSON.stringify(key)}: ${keepPaths(field.value, below, script)}`;
  });
  return `{ ${fields.join(", ")} }`;
}
