/** Causes in a member's data: corruption, lost entries and lack of space. */

import { groupToMap } from "../../../util/group.ts";
import { recommend } from "../advice.ts";
import type { Advice } from "../advice.ts";
import { defineCause, detectFromLines, extendUntilRecovery, quoteError } from "../cause.ts";
import type { CauseContext, Detection } from "../cause.ts";
import { detectErrors } from "./errors.ts";

/** Logs rarely prove that the other members hold everything, so the operator must check before emptying anything. */
function adviseReplacement(_: Detection, { who, history, profile }: CauseContext): Advice[] {
  const copy = `Copy the data directory of ${who} first.` as const;
  if (profile.library === "hashicorp")
    return [
      recommend(
        "seeOtherLogs",
        `${copy} Check that the others have a leader, and stop none of them until ${profile.listMembers} shows ${who} as a voter again.`,
      ),
    ];
  const steps =
    history.clusterSize === 1
      ? "A cluster of one has no other copy: restore a snapshot (etcdutl snapshot restore)."
      : `If the others have a leader and all your data (etcdctl endpoint status --cluster), remove ${who} and add it again with an empty directory.`;
  return [{ kind: "removeAndAddMember", message: `${copy} ${steps}` }];
}

const dataCorrupt = defineCause({
  kind: "dataCorrupt",
  priority: "data",
  detect: (analysis) => detectErrors("corrupt", analysis),
  describe: ({ text }, { who }) => `${who} reported corrupt data: ${quoteError(text)}.`,
  advise: (found, context) => [
    // See etcd issue 11918.
    context.history.members.some(({ version }) => version === "3.3.21" || version === "3.4.8") &&
      recommend(
        "upgrade",
        "Try the next patch release first: etcd 3.3.21 and 3.4.8 report a CRC mismatch for intact data.",
      ),
    ...adviseReplacement(found, context),
  ],
});

const dataDiverged = defineCause({
  kind: "dataCorrupt",
  priority: "configuration",
  detect: (analysis) => detectErrors("hashMismatch", analysis),
  describe: (_, { who }) =>
    `The data of ${who} differs from a peer's. The logs do not show which is right.`,
  advise: () => [
    {
      kind: "removeAndAddMember",
      message:
        "Copy each data directory first. Compare the hashes (etcdctl endpoint hashkv --cluster), remove the member that differs from the majority, and add it again with an empty directory.",
    },
  ],
});

const logLost = defineCause({
  kind: "logLost",
  priority: "data",
  detect(analysis): Detection[] {
    const panics = [
      ...groupToMap(analysis.raftEvents("commitOutOfRange"), ({ member }) => member.id),
    ];
    return [
      ...detectErrors("logLost", analysis),
      ...panics
        .flatMap(([id, lines]) => detectFromLines([id], lines))
        .map((found) => extendUntilRecovery(found, analysis)),
    ];
  },
  describe: (_, { who }) =>
    `${who} lost entries that it had acknowledged: its data is missing or out of date.`,
  advise: adviseReplacement,
});

const diskFull = defineCause({
  kind: "outOfSpace",
  priority: "data",
  detect: (analysis) => detectErrors("diskFull", analysis),
  describe: (_, { who }) => `The disk of ${who} is full.`,
  advise: (_, { who }) => [
    recommend(
      "startPeers",
      `Free space on the disk of ${who}, outside its data directory, and start it again.`,
    ),
  ],
});

const quotaExceeded = defineCause({
  kind: "outOfSpace",
  priority: "data",
  // The alarm survives elections and restarts.
  detect: (analysis) =>
    detectErrors("noSpace", analysis).map((found) => ({ ...found, endMs: Infinity })),
  describe: () => "The database reached its quota, after which it accepts only reads and deletes.",
  advise: () => [
    recommend(
      "compactAndDefragment",
      "Compact, defragment one member at a time, and run etcdctl alarm disarm; or raise --quota-backend-bytes.",
    ),
  ],
});

export const storageCauses = [dataCorrupt, dataDiverged, logLost, diskFull, quotaExceeded];
