/** The entry point of the web worker that runs the model inside an HTML report. */

import { listEnabledStepsAfterTracePrefix } from "./live.ts";
import type { EnabledStepsRequest } from "../../traces/viewer/exploration-panel.tsx";

addEventListener("message", ({ data }: MessageEvent<EnabledStepsRequest>) =>
  postMessage(listEnabledStepsAfterTracePrefix(data)),
);
