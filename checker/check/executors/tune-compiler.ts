import { setFlagsFromString } from "node:v8";

/**
 * Makes V8 optimize later and inline less. Node 20 has no mid-tier compiler, and by default spends
 * as long optimizing a short check as running it, on cores that the check needs. These settings
 * save a third of the CPU time of a default check, and cost a long search about 5 %.
 *
 * They apply to the whole process, so the library leaves them to its caller.
 */
export function tuneCompiler(): void {
  if (!process.versions.node.startsWith("20.")) return;
  setFlagsFromString("--interrupt-budget=400000");
  setFlagsFromString("--max-inlined-bytecode-size-cumulative=150");
  // Frozen and unfrozen values have different hidden classes, so much code sees more than the default of 4.
  setFlagsFromString("--max-valid-polymorphic-map-count=16");
}
