/** The slow cases of bounds.test.ts. */

import { testTightBounds } from "./bounds.support.ts";

testTightBounds(20_000);
