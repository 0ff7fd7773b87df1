import { expect, test } from "vitest";

import { renderTracePage } from "#checker/model-check/playground/page.ts";
import { incidentTrace } from "#test/checker/model-check/playground/traces.ts";

test('"Other fields" has a field that the first member lacks', async () => {
  const trace = structuredClone(incidentTrace);
  Object.assign(trace.initial.members["sn-2"]!, { own: { losses: 1 } });
  const [, allFields] = (await renderTracePage(trace)).split("<summary>Other fields</summary>");
  expect(allFields).toMatch(/>custom state<.*>losses 1</);
  expect(allFields!.split("</details>")[0]).not.toContain("&quot;");
});
