/** Tests the one change that the bundler makes to the code. */

import { expect, test } from "vitest";

import { shareHiddenClasses } from "#checker/bundler/bundle.js";

test("only an object literal that begins with a spread gets an empty one", () => {
  const others = `const { ...rest } = a, list = [...a], text = "{ ...a }", later = { b, ...a };`;
  expect(shareHiddenClasses(`${others} f({ ...{ ...a }, b });`)).toBe(
    `${others} f({ ...null, ...{ ...null, ...a }, b });`,
  );
});
