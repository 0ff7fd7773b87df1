import { expect, test } from "vitest";

import { renderTracePage } from "#checker/model-check/playground/page.ts";
import { incidentTrace } from "#test/checker/model-check/playground/traces.ts";

test('"All fields" has a field that the first member lacks', async () => {
  const trace = structuredClone(incidentTrace);
  Object.assign(trace.initial.members["sn-2"]!, { own: { losses: 1 } });
  const [, allFields] = (await renderTracePage(trace)).split("<summary>All fields</summary>");
  expect(allFields).toContain('<th scope="row">own</th>');
});
