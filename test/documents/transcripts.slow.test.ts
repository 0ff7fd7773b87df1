/** Runs the documents' commands that need only Node.js. */

import { testTranscripts } from "./run-transcripts.ts";

testTranscripts("slow");
