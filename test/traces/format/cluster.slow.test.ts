/** The slow cases of cluster.test.ts. */

import { testRandomWalks } from "./cluster.support.ts";

testRandomWalks(40);
