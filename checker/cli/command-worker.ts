/** The entry point of the thread on which main.ts runs the command. */

import { tellSupervisor } from "./output/supervisor.ts";
import { runCli } from "./program.ts";

const exitCode = await runCli(process.argv.slice(2), {
  out: (text) => tellSupervisor({ kind: "out", text }),
  err: (text) => tellSupervisor({ kind: "err", text }),
});
tellSupervisor({ kind: "finished", exitCode });
