/**
 * Lists the answers that are known to break a law of score.ts. Any other failure fails the tests, and so
 * does an entry here that no longer fails. Accept a failure only if the logs cannot show the truth.
 */

import type { Failure, LawName } from "./score.ts";

interface AcceptedFailure {
  readonly law: LawName;
  readonly recording: string;
  /** The labels of the inputs, separated by commas. */
  readonly inputs: string;
  readonly reason: string;
}

export const acceptedFailures: readonly AcceptedFailure[] = [
  {
    law: "scope",
    recording: "darkpower-3.4",
    inputs: "whole",
    reason: `All hosts lose power, and their packets vanish. No line tells when m1 and m2 died, so
      they may have been serving while m3 campaigned. The answer claims only that m3 had no leader.`,
  },
  {
    law: "blame",
    recording: "pausedisk-3.5",
    inputs: `whole, tail.0, tail.1, tail.2, tail.3, own-times.2, own-times.3, previous-only.0,
      previous-only.3, previous-tail.1, previous-tail.2, previous-tail.3, rotated.0, rotated.1,
      rotated.2, rotated.3, overlap.3`,
    reason: `The leader is paused during an fdatasync. etcd then logs a slow fdatasync itself, and no
      line tells that from a slow disk.`,
  },
];

export const listInputs = ({ inputs }: AcceptedFailure): string[] => inputs.split(/,\s+/);

export const isAccepted = ({ law, recording, input }: Omit<Failure, "problem">): boolean =>
  acceptedFailures.some(
    (entry) =>
      entry.law === law && entry.recording === recording && listInputs(entry).includes(input),
  );
