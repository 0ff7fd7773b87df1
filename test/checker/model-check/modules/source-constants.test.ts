import { expect, test } from "vitest";

import { findTermAndIndexConstants } from "#checker/model-check/modules/step/source-constants.ts";

test.for([
  "log(`see http://wiki`); return node.term === 70;",
  "return /[\"']/.test(text) && node.term === 70 && other === '';",
  "return `${node.term === 70}`;",
  "return node.term === 0x46; // or 90",
  'return node.term === 7_0 || text === "90";',
])("the only constant in %s is 70", (code) => {
  expect(findTermAndIndexConstants(code).terms).toEqual([70, 69, 71]);
});

test.for([
  ["node.term % 7", 7],
  ["term %= 7", 7],
  ["`7 %` + node.term", null],
] as const)("the period of %s is %s", ([code, period]) => {
  expect(findTermAndIndexConstants(code).period).toBe(period);
});
