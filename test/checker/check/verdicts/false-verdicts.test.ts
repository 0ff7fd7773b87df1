/** Evaluates random configurations in two independent ways and requires the results to agree. */

import { testOracles } from "./false-verdicts.support.ts";

testOracles({ numRuns: 2, maxStates: 200, simulationRuns: 60 });
