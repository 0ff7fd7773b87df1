/** The slow cases of mutants.test.ts. */

import { mutantVariants, etcdVariants } from "../../model/cluster/variants.ts";
import { testMutantsAndVariants } from "./mutants.support.ts";

testMutantsAndVariants({
  mutants: mutantVariants.filter(({ rules }) => rules.bug === "commitsOlderTermByCounting"),
  checkedVariants: etcdVariants,
  maxStates: 500,
});
