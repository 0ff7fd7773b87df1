/** Detects storage problems: corrupt data, lost entries and lack of space. */

import { groupToMap } from "../../../util/group.ts";
import { createSafeAdvice } from "../advice.ts";
import type { OperatorAdvice } from "../advice.ts";
import {
  defineCauseDetector,
  createDetectionFromLines,
  extendCauseDetectionUntilRecovery,
  shortenErrorMessage,
} from "../cause.ts";
import type { CauseTextContext, CauseDetection } from "../cause.ts";
import { detectLoggedErrors, wasRemovedAfter } from "./errors.ts";

/**
 * Advises replacing a member's data. Logs rarely prove that the other members hold all the data, so
 * the advice tells the operator to check that before deleting anything.
 */
function adviseReplacement(
  _: CauseDetection,
  { who, history, profile }: CauseTextContext,
): OperatorAdvice[] {
  const backup = `Back up the data directory of ${who} first.` as const;
  if (profile.library === "hashicorp")
    return [
      createSafeAdvice(
        "seeOtherLogs",
        `${backup} Check that the other servers have a leader. Do not stop any of them until ${profile.listMembers} shows ${who} as a voter again.`,
      ),
    ];
  const steps =
    history.clusterSize === 1
      ? "A single-member cluster has no replica to recover from, so restore a snapshot (etcdutl snapshot restore)."
      : `If the other members have a leader and all your data (etcdctl endpoint status --cluster), remove ${who} and add it again with an empty data directory.`;
  return [{ kind: "removeAndAddMember", message: `${backup} ${steps}` }];
}

const dataCorrupt = defineCauseDetector({
  kind: "dataCorrupt",
  priority: "data",
  detect: (analysis) => detectLoggedErrors("corrupt", analysis),
  describe: ({ text }, { who }) => `${who} reported corrupt data: ${shortenErrorMessage(text)}.`,
  advise: (found, context) => [
    // See etcd issue 11918.
    context.history.members.some(({ version }) => version === "3.3.21" || version === "3.4.8") &&
      createSafeAdvice(
        "upgrade",
        "Try the next patch release first, because etcd 3.3.21 and 3.4.8 report a CRC mismatch for intact data.",
      ),
    ...adviseReplacement(found, context),
  ],
});

const dataDiverged = defineCauseDetector({
  kind: "dataCorrupt",
  priority: "configuration",
  detect: (analysis) => detectLoggedErrors("hashMismatch", analysis),
  describe: (_, { who }) =>
    `The data of ${who} differs from that of a peer. The logs do not show which copy is correct.`,
  advise: () => [
    {
      kind: "removeAndAddMember",
      message:
        "Back up each data directory first. Compare the hashes (etcdctl endpoint hashkv --cluster), remove the member that differs from the majority, and add it again with an empty data directory.",
    },
  ],
});

const logLost = defineCauseDetector({
  kind: "logLost",
  priority: "data",
  detect(analysis): CauseDetection[] {
    const panics = [
      ...groupToMap(analysis.raftEvents("commitOutOfRange"), ({ member }) => member.id),
    ];
    return [
      ...detectLoggedErrors("logLost", analysis),
      ...panics
        .filter(([id, lines]) => !wasRemovedAfter(id, lines.at(-1)!.timeMs, analysis))
        .flatMap(([id, lines]) => createDetectionFromLines([id], lines))
        .map((found) => extendCauseDetectionUntilRecovery(found, analysis)),
    ];
  },
  describe: (_, { who }) =>
    `${who} lost entries that it had acknowledged. Its data is missing or out of date.`,
  advise: adviseReplacement,
});

const diskFull = defineCauseDetector({
  kind: "outOfSpace",
  priority: "data",
  detect: (analysis) => detectLoggedErrors("diskFull", analysis),
  describe: (_, { who }) => `The disk of ${who} is full.`,
  advise: (_, { who }) => [
    createSafeAdvice(
      "startPeers",
      `Free up disk space on ${who}, but only outside the data directory. Then start ${who} again.`,
    ),
  ],
});

const quotaExceeded = defineCauseDetector({
  kind: "outOfSpace",
  priority: "data",
  // The NOSPACE alarm survives elections and restarts, so treat it as ongoing.
  detect: (analysis) =>
    detectLoggedErrors("noSpace", analysis).map((found) => ({ ...found, endMs: Infinity })),
  describe: () => "The database reached its quota, after which it accepts only reads and deletes.",
  advise: () => [
    createSafeAdvice(
      "compactAndDefragment",
      'Compact the keyspace and defragment one member at a time, or increase --quota-backend-bytes. Then run "etcdctl alarm disarm".',
    ),
  ],
});

export const storageCauseDetectors = [dataCorrupt, dataDiverged, logLost, diskFull, quotaExceeded];
