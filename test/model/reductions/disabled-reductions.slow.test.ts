/** The slow cases of disabled-reductions.test.ts. */

import { testDisabledReductions } from "./disabled-reductions.support.ts";

testDisabledReductions({ runs: 4, maxStates: 1500 });
