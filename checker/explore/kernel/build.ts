/** Compiles the kernel, once for each number of words that a state may have: `npm run kernel`. */

import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { deflateRawSync } from "node:zlib";

import { wordsMax } from "./layout.ts";

const here = dirname(fileURLToPath(import.meta.url));
const columns = 103;

/** Half as large as all other packages together, so only this brings it. */
const compiler = "assemblyscript@0.28.20";

/** A module for each number of words, compiled to `folder`. */
function compiled(words: number, folder: string): Buffer {
  const binary = join(folder, `${words}.wasm`);
  const options = [
    "kernel.ts",
    "--baseDir",
    here,
    "--outFile",
    binary,
    "-O3",
    "--noAssert",
    "--runtime",
    "stub",
    "--importMemory",
    "--use",
    `WORDS=${words}`,
    "--sharedMemory",
    "--maximumMemory",
    String(2 ** 16),
    "--enable",
    "threads",
  ];
  execFileSync("npm", ["exec", "--yes", `--package=${compiler}`, "--", "asc", ...options], {
    stdio: "inherit",
  });
  return readFileSync(binary);
}

/** The first line of `binaries.ts`: it names the sources by their hash, since to compile them takes long. */
export function sourceHashHeader(): string {
  const hash = createHash("sha256");
  for (const name of ["kernel.ts", "layout.ts", "build.ts"])
    hash.update(readFileSync(join(here, name)));
  return `/** Made by \`npm run kernel\` of the sources ${hash.digest("hex").slice(0, 12)}: deflated, in base 64. */`;
}

/** The text of `binaries.ts`. The modules are nearly the same, so together they are as short as one. */
export function generateWasmModuleSource(): string {
  const folder = mkdtempSync(join(tmpdir(), "quorate-kernel-"));
  const modules = Array.from({ length: wordsMax }, (_, at) => compiled(at + 1, folder));
  rmSync(folder, { recursive: true });
  const text = deflateRawSync(Buffer.concat(modules), { level: 9 }).toString("base64");
  const lines = text.match(new RegExp(`.{1,${columns}}`, "g")) ?? [];
  return `${sourceHashHeader()}\n\nexport const binaries = [\n${lines.map((line) => `  "${line}",\n`).join("")}].join("");\n`;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  writeFileSync(join(here, "binaries.ts"), generateWasmModuleSource());
}
