/** The browser entry point of a trace's page. It is in checker/, because it runs the invariants. */

import { render } from "preact";

import { startPage } from "#traces/render/html/page-helpers.tsx";
import type { TracePageData } from "#traces/render/trace-page.ts";
import type { EmbeddedModule } from "./modules.ts";
import { restoreSavedStep } from "./save.ts";
import { WhatIfViewer } from "./viewer.tsx";

void startPage<TracePageData>((data, container) => {
  const { quorateModule } = globalThis as { quorateModule?: EmbeddedModule };
  restoreSavedStep();
  // A link may open a branch, so the pre-rendered trace is replaced rather than hydrated.
  container.replaceChildren();
  render(<WhatIfViewer data={data} module={quorateModule} />, container);
});
