/** The slow cases of random-reductions.test.ts. */

import { testRandomSetups } from "./random-reductions.support.ts";

testRandomSetups({ runsFactor: 8, stateLimit: 1000 });
