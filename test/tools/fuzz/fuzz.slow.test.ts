/** The slow cases of fuzz.test.ts. */

import { testFuzzedInputs } from "./fuzz.support.ts";

testFuzzedInputs(80);
