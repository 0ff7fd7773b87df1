/** Tests the kit for Python, and the small Raft that comes with it. */

import { cpSync } from "node:fs";
import { join } from "node:path";

import { copyExample, probesFolder } from "./copy.ts";
import { testConformance } from "./conformance.ts";
import { testExample } from "./example.ts";

testConformance({
  buildProbe(directory) {
    copyExample("python", directory);
    cpSync(join(probesFolder, "probe.py"), join(directory, "probe.py"));
    return ["python3", join(directory, "probe.py")];
  },
});

testExample({
  name: "python",
  build: (directory) => ["python3", join(directory, "adapter.py")],
  votesTwice: ["raft.py", "self.saved.vote not in (None, candidate)", "False"],
  skipsRecoverySync: ["adapter.py", 'await self.file.sync("recovery")', ""],
});
