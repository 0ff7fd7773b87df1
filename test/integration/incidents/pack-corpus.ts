/** Adds incidents to the corpus that `npm test` scores: `tsx pack-corpus.ts FOLDER…`. */

import { addToCorpus, readRecording } from "./recording.ts";

addToCorpus(process.argv.slice(2).map(readRecording));
