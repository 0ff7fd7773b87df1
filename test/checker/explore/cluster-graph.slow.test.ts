/** The slow cases of cluster-graph.test.ts. */

import { testAgainstNaiveSearch } from "./cluster-graph.support.ts";

testAgainstNaiveSearch({ runs: 8, statesPerSetup: 1200, maxStates: 100 });
