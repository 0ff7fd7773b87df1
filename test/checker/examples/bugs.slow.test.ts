/** The slow cases of bugs.test.ts. */

import { smallScenarios, testKnownBugs } from "./bugs.support.ts";

testKnownBugs((row) => !smallScenarios.test(row));
