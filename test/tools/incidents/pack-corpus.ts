/**
 * Adds recorded incidents to the corpus on which the tests judge `incident` and `validate`.
 * Usage: `tsx pack-corpus.ts DIRECTORY…`.
 */

import { addToCorpus, readStoredRecording } from "./corpus.ts";

addToCorpus(process.argv.slice(2).map(readStoredRecording));
