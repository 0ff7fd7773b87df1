/** The slow cases of members.test.ts. */

import { testRandomMembershipChanges } from "./members.support.ts";

testRandomMembershipChanges(10);
