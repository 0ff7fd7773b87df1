/** Instantiates the WebAssembly kernel. kernel/kernel.ts documents its functions. */

import { inflateSync, strFromU8 } from "fflate";

import { compressedModules } from "./kernel/wasm.generated.ts";

export interface WasmKernelExports {
  readonly packAs: (partBits: number, sharedShift: number, sharedBits: number) => void;
  readonly start: (
    processCount: number,
    canonical: boolean,
    properties: number,
    graph: boolean,
  ) => void;
  readonly emit: (state: number, source: number, label: number, violated: number) => void;
  readonly settle: () => void;
  readonly expand: (sources: number) => number;
  readonly unpack: (from: number, to: number) => void;
  readonly clearVisited: () => void;
  readonly restore: (state: number) => void;
  readonly bytes: () => number;
  readonly found: WebAssembly.Global<"i32">;
  readonly emitted: WebAssembly.Global<"i32">;
  readonly isFull: WebAssembly.Global<"i32">;
  readonly memoPlaces: WebAssembly.Global<"i32">;
  readonly memoCount: WebAssembly.Global<"i32">;
  readonly maxMemoPlaces: WebAssembly.Global<"i32">;
}

type KernelImports = Record<"answer" | "violation", (a: number, b: number, c: number) => unknown>;

/** One module for each state width, compiled on first use. */
let modules: readonly WebAssembly.Module[] | undefined;

/** Creates a kernel for packed states of `words` 64-bit words. */
export function instantiateWasmKernel(
  words: number,
  memory: WebAssembly.Memory,
  host: KernelImports,
): WasmKernelExports {
  modules ??= compileModules();
  const module = modules[words - 1];
  if (module === undefined) throw new Error(`no kernel for states of ${words} words`);
  return new WebAssembly.Instance(module, { host, env: { memory } })
    .exports as unknown as WasmKernelExports;
}

function compileModules(): readonly WebAssembly.Module[] {
  const toBytes = (text: string): Uint8Array<ArrayBuffer> =>
    Uint8Array.from(text, (character) => character.charCodeAt(0));
  // The modules are concatenated, and each begins with the WebAssembly magic number.
  const binaries = strFromU8(inflateSync(toBytes(atob(compressedModules))), true).split(
    /(?=\0asm)/,
  );
  return binaries.map((binary) => new WebAssembly.Module(toBytes(binary)));
}
