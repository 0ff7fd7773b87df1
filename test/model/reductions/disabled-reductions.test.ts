/** Tests on random setups that disabling one reduction does not change the results. */

import { testDisabledReductions } from "./disabled-reductions.support.ts";

testDisabledReductions({ runs: 1, maxStates: 400 });
