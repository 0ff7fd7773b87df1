/**
 * Checks that an ample delivery commutes with every other step, in the states of random executions
 * that include faults. A delivery is ample if the partial-order reduction explores no other step
 * from its state (see partial-order.ts).
 */

import { testCommutativity } from "./ample-commutativity.support.ts";

testCommutativity(5);
