/** Tests the forms that the result of a module's step may have. */

import { expect, test } from "vitest";

import { checkPart, createScenario } from "./designs.support.ts";
import { writeModule } from "./modules.support.ts";

const part = { scenario: createScenario("Lf"), property: "StepDowns:0" };

test.for(["{ node, sent: [] }", "stepDown({ node, sent: [] }, input, rules)"])(
  "a step may return %s, without events",
  async (result) => {
    const file = writeModule(
      `if (input.message?.type === "MsgHeartbeatResp") return ${result}`,
      'import { stepDown } from "quorate";',
    );
    expect((await checkPart(file, part)).verdict).toBe("fail");
  },
);

test("a result with messages is told where they belong", async () => {
  const file = writeModule("return { ...r, messages: [] }");
  await expect(checkPart(file, part)).rejects.toThrow(/unknown field "messages".* in "sent"/);
});
