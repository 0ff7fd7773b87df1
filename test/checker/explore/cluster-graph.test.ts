/**
 * Checks that the explorer and the naive reference search compute the same successors for Raft
 * clusters.
 */

import { testAgainstNaiveSearch } from "./cluster-graph.support.ts";

testAgainstNaiveSearch({ runs: 3, statesPerSetup: 200, maxStates: 20 });
