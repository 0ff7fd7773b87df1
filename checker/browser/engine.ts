/** The model in a page's worker. */

import { choicesAfter } from "./live.ts";
import type { LiveQuestion } from "../../traces/viewer/live-panel.tsx";

addEventListener("message", ({ data }: MessageEvent<LiveQuestion>) =>
  postMessage(choicesAfter(data)),
);
