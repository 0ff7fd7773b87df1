/** The package's types: the declarations that the library's own reach, with no need of another package. */

import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";

import ts from "typescript";

export function writeTypes(root: string, folder: string): void {
  const read = ts.readConfigFile(join(root, "tsconfig.json"), (path) => ts.sys.readFile(path));
  const { options } = ts.parseJsonConfigFileContent(read.config, ts.sys, root);
  const entry = join(root, "checker", "api.ts");
  const program = ts.createProgram([entry], {
    ...options,
    ...{
      noEmit: false,
      declaration: true,
      emitDeclarationOnly: true,
      noCheck: true,
      rootDir: root,
    },
  });
  const texts = new Map<string, string>();
  program.emit(undefined, (path, text) => texts.set(path, text));
  const waiting = [entry];
  const reached = new Set(waiting);
  for (const path of waiting) {
    const file = program.getSourceFile(path);
    const emitted = texts.get(path.replace(/\.tsx?$/, ".d.ts"));
    if (file === undefined || emitted === undefined)
      throw new Error(`${path}: has no declarations`);
    const text = spelledOut(program, file, emitted);
    const found = text.replaceAll(
      sourceImport,
      (_, start: string, name: string, extension: string) => {
        const to = join(dirname(path), `${name}${extension}`);
        if (!reached.has(to)) waiting.push(to);
        reached.add(to);
        return `${start}"${name}.js"`;
      },
    );
    const target = join(folder, relative(root, path).replace(/\.tsx?$/, ".d.ts"));
    mkdirSync(dirname(target), { recursive: true });
    writeFileSync(target, found);
  }
}

/** Declarations keep the extension of the sources, but importers see JavaScript. */
const sourceImport = /((?:from |import\())"(\.[^"]*)(\.tsx?)"/g;

const { NoTruncation, InTypeAlias, MultilineObjectLiterals } = ts.TypeFormatFlags;
const asAlias = NoTruncation | InTypeAlias | MultilineObjectLiterals;

/** Types of documents are made of schemas; users get them as TypeScript would show them. */
function spelledOut(program: ts.Program, file: ts.SourceFile, emitted: string): string {
  if (!emitted.includes('"typebox"')) return emitted;
  const checker = program.getTypeChecker();
  const lines = file.statements.flatMap((statement) => {
    const text = statement.getText();
    if (/TSchema|shared-types/.test(text)) return [];
    if (ts.isInterfaceDeclaration(statement) || /^import type .* from "\./s.test(text))
      return [text];
    if (!ts.isTypeAliasDeclaration(statement)) return [];
    if (!text.includes("typeof ")) return [text];
    const type = checker.getTypeAtLocation(statement.name);
    return [
      `export type ${statement.name.text} = ${checker.typeToString(type, statement, asAlias)};`,
    ];
  });
  return `${lines.join("\n")}\nexport {};\n`;
}
