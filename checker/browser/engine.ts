/** The model in a page's worker. */

import { listNextSteps } from "./live.ts";
import type { NextStepsRequest } from "../../traces/viewer/live-panel.tsx";

addEventListener("message", ({ data }: MessageEvent<NextStepsRequest>) =>
  postMessage(listNextSteps(data)),
);
