/** One test of each suite. suites.integration.test.ts checks which of them each script runs. */

import { expect, test } from "vitest";

import { extendedTest, selectBySuite, slowTest } from "./suite.ts";

const size = selectBySuite({ fast: "small", slow: "medium", extended: "full" });

test("the fast suite is selected", () => expect(["small", "medium", "full"]).toContain(size));
slowTest("the slow suite is selected, with larger sizes", () => expect(size).not.toBe("small"));
extendedTest("the extended suite is selected, with full sizes", () => expect(size).toBe("full"));
