/**
 * Defines the random searches of the suite, which the code calls _samples_. Each one sets:
 *
 * - `steps`: its size;
 * - `stream`: its stream of random numbers, so that two searches do not repeat each other;
 * - `sizes`: the cluster sizes to choose from, in which a repeated size is more likely.
 *
 * `inParts` splits a long search into several tasks, so that threads can share it.
 */

import {
  faultsThenRecovery,
  inParts,
  randomFaults,
  recoveryOfOne,
  timedFaults,
  type SearchLister,
} from "./searches.ts";

export const shortSample = randomFaults({ steps: 30_000, stream: 3 });
export const mediumSample = randomFaults({ steps: 100_000, stream: 2, loadShare: 0 });
/** Five members allow more orders of votes and replies, which the rarest bugs need. */
export const longSample = inParts(
  5,
  randomFaults({ steps: 900_000, stream: 0, loadShare: 0, sizes: [5] }),
);
export const longSampleStart: SearchLister = (request) => longSample(request).slice(0, 3);
export const longSampleRest: SearchLister = (request) => longSample(request).slice(3);
export const loadedSample = inParts(2, randomFaults({ steps: 320_000, stream: 1, loadShare: 1 }));
export const loadedSampleStart: SearchLister = (request) => loadedSample(request).slice(0, 1);
export const loadedSampleRest: SearchLister = (request) => loadedSample(request).slice(1);
export const powerLossSample = inParts(8, randomFaults({ steps: 970_000, stream: 5 }));
export const shortTimedSample = timedFaults({ steps: 100_000, stream: 1, loadShare: 0 });
export const longTimedSample = inParts(3, timedFaults({ steps: 300_000, stream: 0 }));
export const shortRecovery = faultsThenRecovery({ steps: 50_000, stream: 1 });
export const singleMemberRecovery = recoveryOfOne({ steps: 2000, stream: 7 });
/**
 * This search is not split into parts. It builds on the states that it has saved, and finds rare
 * unrecoverable states late, so two halves would miss them.
 */
export const longRecovery = faultsThenRecovery({ steps: 250_000, stream: 0 });
/**
 * Leadership transfers. Of three members, a leader and its successor are already a quorum, so most
 * of these runs have five.
 */
export const transferSample = randomFaults({
  steps: 80_000,
  stream: 4,
  loadShare: 0,
  handsOver: true,
  sizes: [3, 4, 5, 5, 5, 5],
});
