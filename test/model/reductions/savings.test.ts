/** A reduction that merges too little changes no verdict, and so shows only in the size of a search. */

import { expect } from "vitest";

import { slowTest } from "#test/support/suite.ts";
import { countStates } from "#test/tools/bench/reductions.ts";

// `npm run bench -- --only reductions` has larger models, and says what each reduction contributes.
slowTest.for([
  ["rejoin", 6877, 11_496],
  ["bootstrap", 6581, 10_709],
  ["five members", 12_919, 24_676],
  ["figure-8", 35_667, 86_763],
] as const)("the reductions leave %s with %i states", async ([name, states, transitions]) => {
  expect(await countStates(name)).toEqual({ states, transitions });
});
