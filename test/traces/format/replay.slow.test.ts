/** The slow cases of replay.test.ts. */

import { testEditedLassos } from "./replay.support.ts";

testEditedLassos(1);
