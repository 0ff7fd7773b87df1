/**
 * Detects patches to etcd's Raft library that the checker cannot explore, such as new sources of
 * randomness.
 */

/** The Go files of a library, by relative path. */
type GoFiles = ReadonlyMap<string, string>;

/**
 * The files whose code never runs, because the Go driver (see driver/) steps a `RawNode` from a
 * given state and never starts a `Node`.
 */
const bypassedFiles = ["node.go", "bootstrap.go"];

/**
 * The packages that a patch may import. None of them is a source of time, randomness or external
 * input.
 */
const purePackage =
  /^(bytes|errors|fmt|math|math\/bits|sort|strconv|strings|go\.etcd\.io\/etcd\/raft\/(confchange|quorum|raftpb|tracker))$/;

/** The only random number call whose result the driver can control. */
const supportedDraw = "globalRand.Intn(r.electionTimeout)";

const commentOrLiteral = /\/\/.*|\/\*[^]*?\*\/|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|`[^`]*`/g;
const generatorDeclarations = /^type lockedRand struct[^]*?^var globalRand [^]*?^\}/m;
const nondeterministicCode = /\b(?:globalRand|lockedRand|go|select)\b|\b(?:rand|time)\s*\./;

/**
 * Compares a patched library with the original from the Debian package. Returns the first
 * unsupported change as "FILE: problem", or null if there is none.
 */
export function findUnsupportedEtcdRaftPatch(library: GoFiles, packaged: GoFiles): string | null {
  const bypassed = bypassedFiles.find((path) => library.get(path) !== packaged.get(path));
  if (bypassed !== undefined)
    return `${bypassed}: this file differs from the packaged version. Changes to it cannot be checked, because the driver steps a RawNode and never starts a Node. Revert the changes to this file`;
  for (const [path, text] of library) {
    const original = packaged.get(path) ?? "";
    const problem = text === original ? null : findNondeterminism(text, original);
    if (problem === null) continue;
    return (
      `${path}: ${problem}. The only supported source of nondeterminism is ${supportedDraw}. ` +
      "To use a different timeout distribution, write a variant module that computes timeouts from input.draws"
    );
  }
  return null;
}

function findNondeterminism(text: string, original: string): string | null {
  const originalImports = listImports(original).map(({ spec }) => spec);
  const impure = listImports(text).find(
    ({ spec, path }) => !originalImports.includes(spec) && !purePackage.test(path),
  );
  if (impure !== undefined) return `the patch imports ${impure.spec}`;

  const generator = generatorDeclarations.exec(original)?.[0] ?? "";
  if (!text.includes(generator)) return "the patch changes lockedRand or globalRand";
  const line = text
    .replace(generator, keepLineBreaks)
    .replaceAll(commentOrLiteral, keepLineBreaks)
    .replaceAll(supportedDraw, "")
    .split("\n")
    .findIndex((code) => nondeterministicCode.test(code));
  return line < 0
    ? null
    : `line ${line + 1} may be nondeterministic: "${text.split("\n")[line]!.trim()}"`;
}

/** Lists the imports of a Go file. `spec` includes the alias, if there is one. */
function listImports(text: string): { spec: string; path: string }[] {
  const code = text.replaceAll(commentOrLiteral, (token) => (token.startsWith("/") ? " " : token));
  const declarations = code.matchAll(/\bimport\b\s*(\([^)]*\)|[\w.]*\s*["`].*)/g);
  return [...declarations].flatMap(([, specs]) =>
    [...specs!.matchAll(/(?:[\w.]+[ \t]*)?["`](.*?)["`]/g)].map(([spec, path]) => ({
      spec,
      path: path!,
    })),
  );
}

const keepLineBreaks = (text: string): string => text.replaceAll(/.+/g, " ");
