/** The slow cases of ample-commutativity.test.ts. */

import { testCommutativity } from "./ample-commutativity.support.ts";

testCommutativity(250);
