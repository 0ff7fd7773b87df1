import { expect, test } from "vitest";

import { escapeUntrustedText } from "#traces/util/format.ts";

test("an invisible character beyond U+FFFF is escaped with both of its surrogates", () => {
  expect(escapeUntrustedText("a\u{e0041}\u001b")).toBe(String.raw`a\udb40\udc41\u001b`);
});
