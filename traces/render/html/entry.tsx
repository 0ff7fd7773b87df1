/** The browser entry point of a page of logs. It hydrates the pre-rendered page. */

import { hydrate } from "preact";

import { startPage } from "./page-helpers.tsx";
import { ExecutionViewer } from "./execution-viewer.tsx";

void startPage((data, container) => hydrate(<ExecutionViewer data={data} />, container));
