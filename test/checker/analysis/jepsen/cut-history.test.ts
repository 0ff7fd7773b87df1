/** Tests a history in Jepsen's text format whose file ends within its last value. */

import { expect, test } from "vitest";

import { parseClientHistory } from "#checker/analysis/jepsen/client-history.ts";

const parseWithRead = (ending: string) =>
  parseClientHistory(
    "history.txt",
    `0\t:invoke\t:write\t12\n0\t:ok\t:write\t12\n1\t:invoke\t:read\tnil\n1\t:ok\t:read\t${ending}`,
    {},
  );

test("a last number that begins another value is refused", () => {
  expect(parseWithRead("1")).toMatchObject({
    ok: false,
    error: expect.stringMatching(/history\.txt:4: .* the value 1 may be cut/) as string,
  });
});

test.for(["1\n", "12", "2", "nil"])("a history that ends in %j is whole", (ending) => {
  expect(parseWithRead(ending).ok).toBe(true);
});
