/**
 * Tests that a mutant (a variant with a deliberate bug) never gets the verdict "holds", even if a
 * bound prevents the search from reaching its violation.
 */

import { testTightBounds } from "./bounds.support.ts";

testTightBounds(1_000);
