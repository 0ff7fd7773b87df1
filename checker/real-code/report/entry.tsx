/** The browser entry point of the HTML report of failing runs. It replaces the static HTML with the viewer. */

import { render } from "preact";

import { startPage } from "#traces/render/html/page-helpers.tsx";
import { readFailureFromUrl, TestViewer, type TestPageData } from "./viewer.tsx";

void startPage<TestPageData>((data, container) => {
  container.replaceChildren();
  render(<TestViewer data={data} opensAt={readFailureFromUrl(data)} />, container);
});
