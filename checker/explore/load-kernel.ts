/**
 * Instantiates the WebAssembly kernel that runs the inner loop of the search. See kernel/kernel.ts
 * for its functions.
 */

import { inflateSync, strFromU8 } from "fflate";

import { compressedWasmKernelsBase64 } from "./kernel/wasm.generated.ts";

/** The functions and globals that an instance of the kernel exports. */
export interface WasmKernelExports {
  readonly setStateBitLayout: (
    localStateBits: number,
    sharedShift: number,
    sharedBits: number,
  ) => void;
  readonly initializeSearchKernel: (
    processCount: number,
    hasCanonical: boolean,
    propertyCount: number,
    keepsGraph: boolean,
  ) => void;
  readonly emitSuccessor: (state: number, source: number, label: number, violated: number) => void;
  readonly flushSuccessorBatch: () => void;
  readonly expandStates: (sourceCount: number) => number;
  readonly unpackState: (from: number, to: number) => void;
  readonly clearVisitedSet: () => void;
  readonly restoreVisitedState: (state: number) => void;
  readonly countHashTableBytes: () => number;
  readonly newStateCount: WebAssembly.Global<"i32">;
  readonly emittedEdgeCount: WebAssembly.Global<"i32">;
  readonly isOutOfMemory: WebAssembly.Global<"i32">;
  readonly queryCacheSlotCount: WebAssembly.Global<"i32">;
  readonly queryCacheEntryCount: WebAssembly.Global<"i32">;
  readonly queryCacheSlotLimit: WebAssembly.Global<"i32">;
}

type KernelImports = Record<"answer" | "violation", (a: number, b: number, c: number) => unknown>;

/** The compiled modules, one for each state width. They are compiled on first use. */
let modules: readonly WebAssembly.Module[] | undefined;

/** Creates a kernel for packed states of `words` 64-bit words. */
export function instantiateWasmKernel(
  words: number,
  memory: WebAssembly.Memory,
  host: KernelImports,
): WasmKernelExports {
  modules ??= compileModules();
  const module = modules[words - 1];
  if (module === undefined) throw new Error(`no kernel was compiled for states of ${words} words`);
  return new WebAssembly.Instance(module, { host, env: { memory } })
    .exports as unknown as WasmKernelExports;
}

function compileModules(): readonly WebAssembly.Module[] {
  const toBytes = (text: string): Uint8Array<ArrayBuffer> =>
    Uint8Array.from(text, (character) => character.charCodeAt(0));
  // The modules are concatenated, and each begins with the WebAssembly magic number.
  const binaries = strFromU8(inflateSync(toBytes(atob(compressedWasmKernelsBase64))), true).split(
    /(?=\0asm)/,
  );
  return binaries.map((binary) => new WebAssembly.Module(toBytes(binary)));
}
