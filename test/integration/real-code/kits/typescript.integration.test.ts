/** Tests the kit for TypeScript, and the small Raft that comes with it. */

import { join } from "node:path";

import { probesFolder } from "./copy.ts";
import { testConformance } from "./conformance.ts";
import { testExample } from "./example.ts";

testConformance({ buildProbe: () => [process.execPath, join(probesFolder, "probe.mts")] });

testExample({
  name: "typescript",
  build: (directory) => [process.execPath, join(directory, "adapter.mts")],
  votesTwice: ["raft.mts", "votedFor === null || votedFor === candidate", "true"],
  skipsRecoverySync: ["adapter.mts", 'await file.sync({ note: "recovery" });', ""],
});
