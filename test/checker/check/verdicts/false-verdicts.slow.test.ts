/** The slow cases of false-verdicts.test.ts. */

import { testOracles } from "./false-verdicts.support.ts";

testOracles({ numRuns: 6, maxStates: 600, simulationRuns: 400 });
