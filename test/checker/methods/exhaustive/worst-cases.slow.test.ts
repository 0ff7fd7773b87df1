/** The slow cases of worst-cases.test.ts. */

import { testGeneratedGraphs } from "./worst-cases.support.ts";

testGeneratedGraphs({ runs: 1000, side: 500, states: 300_000 });
