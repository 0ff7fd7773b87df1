/** Returns the suite that a file's name selects, or null if it is not a test file. */
export function suiteOf(file: string): "fast" | "slow" | "integration" | null {
  if (file.endsWith(".integration.test.ts")) return "integration";
  if (file.endsWith(".slow.test.ts")) return "slow";
  return file.endsWith(".test.ts") ? "fast" : null;
}
