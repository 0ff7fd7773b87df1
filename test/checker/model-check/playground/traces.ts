/** The traces from which the tests of "What if" branch. */

import { readFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";

import type { Trace } from "#traces/format/documents.ts";
import { upgradeTrace } from "#traces/format/upgrade.ts";

const read = (path: string): Buffer => readFileSync(new URL(path, import.meta.url));

export const incidentTrace = JSON.parse(
  read("../../../../traces/examples/incident.trace.json").toString(),
) as Trace;

/** The counterexample with which the guide's lesson on Figure 8 begins. */
export const figure8Trace = upgradeTrace(
  JSON.parse(gunzipSync(read("figure-8.trace.json.gz")).toString()),
) as Trace;
