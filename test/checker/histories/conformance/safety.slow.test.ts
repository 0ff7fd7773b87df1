/** The slow cases of safety.test.ts. */

import { testMissingLines } from "./safety.support.ts";

testMissingLines(5);
