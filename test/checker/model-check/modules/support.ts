import { fileURLToPath } from "node:url";

/** Returns the absolute path of a file in checker/examples/variants. */
export function resolveExampleVariantPath(name: string): string {
  return fileURLToPath(new URL(`../../../../checker/examples/variants/${name}`, import.meta.url));
}
