/** The command line in this process: for tests that are not about the process itself. */

process.env["NO_COLOR"] = "1";
const { main } = await import("../../../checker/cli.ts");

export interface Said {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

/** Say `--quiet` where there is progress to tell: that goes to the standard error of this process. */
export async function quorate(...args: readonly string[]): Promise<Said> {
  const said = { out: "", err: "" };
  // Tests must not write traces into the working directory.
  const savesByDefault = ["check", "simulate"].includes(args[0] ?? "") && !args.includes("--out");
  const defaults = savesByDefault ? ["--no-out"] : [];
  // Starting a worker takes longer than most searches in tests.
  if (args[0] === "check" && !args.includes("--jobs")) defaults.push("--jobs", "1");
  const code = await main([...args, ...defaults], {
    out: (line) => (said.out += `${line}\n`),
    err: (text) => (said.err += text),
  });
  return { code, ...said };
}
