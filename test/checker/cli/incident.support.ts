/** Shared by incident.test.ts and incident-example.test.ts. */

import { join } from "node:path";

import { repositoryRoot } from "#test/support/repository.ts";

export const examples = join(repositoryRoot, "traces/examples");
export const exampleFiles = ["incident.trace.json", "livelock.trace.json", "prevote.trace.json"];
