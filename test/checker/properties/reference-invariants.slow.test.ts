/** The slow cases of reference-invariants.test.ts. */

import { testOnRandomWalks } from "./reference-invariants.support.ts";

testOnRandomWalks(80);
