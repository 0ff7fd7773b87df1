/** Adds incidents to the corpus that `npm test` scores: `tsx pack-corpus.ts DIRECTORY…`. */

import { addToIncidentCorpus, readIncidentRecording } from "./recording.ts";

addToIncidentCorpus(process.argv.slice(2).map(readIncidentRecording));
