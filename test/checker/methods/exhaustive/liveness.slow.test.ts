/** The slow cases of liveness.test.ts. */

import { testGeneratedGraphs } from "./liveness.support.ts";

testGeneratedGraphs({ runs: 1000, states: 300_000 });
