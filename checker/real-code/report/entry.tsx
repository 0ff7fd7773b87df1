/** The browser entry point of the page of a search that has found a failure. */

import { render } from "preact";

import { startPage } from "#traces/render/html/page-helpers.tsx";
import { readFailureFromUrl, TestViewer, type TestPageData } from "./viewer.tsx";

void startPage<TestPageData>((data, container) => {
  container.replaceChildren();
  render(<TestViewer data={data} opensAt={readFailureFromUrl(data)} />, container);
});
