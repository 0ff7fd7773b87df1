/** The slow cases of linearizability.test.ts. */

import { testGeneratedHistories } from "./linearizability.support.ts";

testGeneratedHistories({ runs: 3000, long: 10_000 });
