/** Shared by report.test.ts and report.slow.test.ts. */

import { runQuorate } from "#test/checker/cli/in-process.ts";

export const checkRecovery = (options: string) =>
  runQuorate(
    "check",
    "etcd-3.5",
    "--quiet",
    "--jobs",
    "1",
    "--max-seconds",
    "1h",
    ...options.split(" "),
  );
