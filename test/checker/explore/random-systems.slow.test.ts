/** The slow cases of random-systems.test.ts. */

import { testRandomSystems } from "./random-systems.support.ts";

testRandomSystems(5);
