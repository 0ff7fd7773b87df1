/** Compares each state-space reduction with the unreduced search on random model setups. */

import { testRandomSetups } from "./random-reductions.support.ts";

testRandomSetups({ runsFactor: 1, stateLimit: 150 });
