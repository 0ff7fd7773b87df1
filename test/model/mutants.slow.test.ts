/** The slow cases of mutants.test.ts. */

import { etcdVariants } from "../../model/cluster/variants.ts";
import { testMutantsAndVariants } from "./mutants.support.ts";
import { mutantVariants } from "../../checker/variants/mutants.ts";

testMutantsAndVariants({
  mutants: mutantVariants.filter(({ name }) => name === "mutant:commits-older-term-by-counting"),
  checkedVariants: etcdVariants,
  maxStates: 500,
});
