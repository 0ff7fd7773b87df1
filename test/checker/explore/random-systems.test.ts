/**
 * Compares the explorer with a simple reference implementation (naive-search.ts) on randomly
 * generated transition systems.
 */

import { testRandomSystems } from "./random-systems.support.ts";

testRandomSystems(1);
