import { expect, test } from "vitest";

import { escapeUntrustedText, toPlainLine } from "#traces/util/escape.ts";

test("an invisible character beyond U+FFFF is escaped with both of its surrogates", () => {
  expect(escapeUntrustedText("a\u{e0041}\u001b")).toBe(String.raw`a\udb40\udc41\u001b`);
});

test("a long line does not end with half of a character", () => {
  expect(toPlainLine(`a${"😀".repeat(500)}`)).toBe(`a${"😀".repeat(499)}\uFFFD…`);
});
