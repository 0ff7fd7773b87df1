/**
 * Writes the package's type declarations.
 *
 * Many public types are derived from a schema, as in `type Trace = InferReadonly<typeof traceSchema>`.
 * If they were published like that, a user's compiler would load and check the hundreds of files of
 * typebox. So we write each of them out in full, and then leave out all that no public type needs.
 */

import { execSync } from "node:child_process";
import { readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join, relative, sep } from "node:path";

import ts from "typescript";

const printer = ts.createPrinter();

export function writeTypeDeclarations() {
  const directory = join("dist", "types");
  execSync("tsc --project .ci/tsconfig.types.json", { stdio: "inherit" });
  makeImportsRelative(directory);
  expandSchemaTypes(directory);
  removePrivateDeclarations(directory);
}

/**
 * The declarations import each other as "#model/…". package.json maps such names to the sources,
 * which are not in the package, so they must become relative paths such as "../model/…".
 */
function makeImportsRelative(directory) {
  for (const path of listDeclarationFiles(directory)) {
    const toTop = "../".repeat(relative(directory, path).split(sep).length - 1);
    const text = readFileSync(path, "utf8");
    writeFileSync(path, text.replaceAll(/"#(?=(model|traces|checker)\/)/g, `"${toTop}`));
  }
}

/** Replaces each `InferReadonly<typeof schema>` with the type that it stands for. */
function expandSchemaTypes(directory) {
  const { checker, files } = loadDeclarations(directory);
  const { NoTruncation, MultilineObjectLiterals, InTypeAlias } = ts.NodeBuilderFlags;
  const flags = NoTruncation | MultilineObjectLiterals | InTypeAlias;

  for (const file of files) {
    rewriteFile(file, (node) => {
      if (!ts.isTypeReferenceNode(node) || node.typeName.getText() !== "InferReadonly") return node;
      const type = checker.getTypeFromTypeNode(node);
      const expanded = checker.typeToTypeNode(type, file, flags);
      copyComments(checker, type, expanded);
      return expanded;
    });
  }
}

/** Gives the fields in `node` the doc comments that they have in `type`, so that an editor shows them. */
function copyComments(checker, type, node) {
  const value = type.getNonNullableType();
  if (ts.isArrayTypeNode(node)) {
    copyComments(checker, value.getNumberIndexType() ?? value, node.elementType);
  } else if (ts.isIndexSignatureDeclaration(node)) {
    copyComments(checker, value.getStringIndexType() ?? value, node.type);
  } else if (ts.isPropertySignature(node)) {
    // The alternatives of a union may give one name different meanings.
    const field = value.isUnion() ? undefined : value.getProperty(node.name.text);
    if (field === undefined) return;
    const text = ts.displayPartsToString(field.getDocumentationComment(checker));
    if (text !== "")
      ts.addSyntheticLeadingComment(node, ts.SyntaxKind.MultiLineCommentTrivia, `* ${text} `, true);
    copyComments(checker, checker.getTypeOfSymbol(field), node.type);
  } else {
    ts.forEachChild(node, (child) => copyComments(checker, type, child));
  }
}

/** Removes each declaration, import and file to which no export of api.ts leads. */
function removePrivateDeclarations(directory) {
  const { checker, files, entry } = loadDeclarations(directory);
  const needed = findNeededNodes(checker, entry);
  const isUnneeded = (node) =>
    (ts.isImportSpecifier(node) || ts.isSourceFile(node.parent)) && !needed.has(node);

  for (const file of files) {
    // Without its `export {}`, a file would export its private declarations too.
    rewriteFile(file, (node) => (isUnneeded(node) && !isEmptyExport(node) ? undefined : node));
  }
  const kept = new Set(
    files.filter((file) => needed.has(file)).map(({ fileName }) => relative(".", fileName)),
  );
  for (const path of listDeclarationFiles(directory)) if (!kept.has(path)) rmSync(path);
}

/** Returns the declarations and imports that `entry` refers to, at any depth, with their ancestors. */
function findNeededNodes(checker, entry) {
  const needed = new Set();
  const symbols = new Set(checker.getExportsOfModule(checker.getSymbolAtLocation(entry)));

  function collectSymbols(node) {
    const symbol = ts.isIdentifier(node) && checker.getSymbolAtLocation(node);
    if (symbol) symbols.add(symbol);
    ts.forEachChild(node, collectSymbols);
  }

  for (const node of [entry, ...entry.statements]) needed.add(node);
  // The loop also visits the symbols that it adds.
  for (const symbol of symbols) {
    if (symbol.flags & ts.SymbolFlags.Alias) symbols.add(checker.getImmediateAliasedSymbol(symbol));
    for (const declaration of symbol.declarations ?? []) {
      if (declaration.getSourceFile().fileName.includes("/node_modules/")) continue;
      for (let node = declaration; node; node = node.parent) needed.add(node);
      collectSymbols(declaration);
    }
  }
  return needed;
}

const isEmptyExport = (node) => ts.isExportDeclaration(node) && node.getText() === "export {};";

/** Returns the compiler's view of api.d.ts, and of our files that it imports. */
function loadDeclarations(directory) {
  const entryPath = join(directory, "checker", "api.d.ts");
  const program = ts.createProgram([entryPath], {
    module: ts.ModuleKind.NodeNext,
    lib: ["lib.es2025.d.ts"],
    types: [],
    strict: true,
    exactOptionalPropertyTypes: true,
  });
  return {
    checker: program.getTypeChecker(),
    files: listDeclarationFiles(directory).flatMap((path) => program.getSourceFile(path) ?? []),
    entry: program.getSourceFile(entryPath),
  };
}

/** Saves `file` with each node replaced by `replace(node)`. The result undefined removes a node. */
function rewriteFile(file, replace) {
  function visit(node) {
    const replacement = replace(node);
    return replacement === node ? ts.visitEachChild(node, visit, undefined) : replacement;
  }
  writeFileSync(file.fileName, printer.printFile(ts.visitEachChild(file, visit, undefined)));
}

const listDeclarationFiles = (directory) =>
  readdirSync(directory, { recursive: true })
    .filter((name) => name.endsWith(".d.ts"))
    .map((name) => join(directory, name));
