/**
 * Adds recorded incidents to the corpus on which `npm test` measures the accuracy of `incident`.
 * Usage: `tsx pack-corpus.ts DIRECTORY…`.
 */

import { addToIncidentCorpus, readIncidentRecording } from "./recording.ts";

addToIncidentCorpus(process.argv.slice(2).map(readIncidentRecording));
