/** The slow cases of symmetric-systems.test.ts. */

import { testSymmetricSystems } from "./symmetric-systems.support.ts";

testSymmetricSystems(80);
