/** The slow cases of ample-conditions.test.ts. */

import { testAmpleConditions } from "./ample-conditions.support.ts";

testAmpleConditions(400);
