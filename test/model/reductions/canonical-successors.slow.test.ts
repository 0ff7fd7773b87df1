/** The slow cases of canonical-successors.test.ts. */

import { testCanonicalForms } from "./canonical-successors.support.ts";

testCanonicalForms({ maxLength: 160, runs: 40 });
