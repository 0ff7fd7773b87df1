/** The slow cases of symmetry-soundness.test.ts. */

import { testSymmetryOnRandomSetups } from "./symmetry-soundness.support.ts";

testSymmetryOnRandomSetups({ runsFactor: 8, stateLimit: 1000, minReducedSetups: 1, walks: 150 });
