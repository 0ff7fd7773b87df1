/**
 * Detects a forced recovery (etcd's --force-new-cluster or a peers.json file). The members that a
 * recovery excludes still have their old data, and can form a second cluster.
 */

import { groupToMap } from "../../../util/group.ts";
import { listForcedRecoveries } from "../../history/lifecycle.ts";
import { beginsWithFirstStart } from "../../history/observations.ts";
import {
  chooseSingularOrPlural,
  createDetectionFromLines,
  defineCauseDetector,
  sortMemberIdsByName,
} from "../cause.ts";

const forcedRecovery = defineCauseDetector({
  kind: "forcedRecovery",
  priority: "configuration",
  detect(analysis) {
    const recoveries = groupToMap(listForcedRecoveries(analysis), ({ excluded }) =>
      excluded.join(),
    );
    return [...recoveries.values()].flatMap((group) => {
      const { excluded, event } = group[0]!;
      const competingElections = analysis.claims.filter(
        (claim) =>
          claim.kind === "elected" &&
          excluded.includes(claim.leader) &&
          claim.event.timeMs > event.timeMs,
      );
      const hasNewMembers = analysis.leaderless.some(
        ({ first, startMs }) =>
          startMs > event.timeMs && first.line.process === 0 && beginsWithFirstStart(first.member),
      );
      const isDangerous = competingElections.length > 0 || (excluded.length > 0 && !hasNewMembers);
      return createDetectionFromLines(
        group.map((recovery) => recovery.event.member.id),
        [...group, ...competingElections].map((item) => item.event),
      ).map((found) => ({
        ...found,
        excluded: sortMemberIdsByName(excluded, analysis),
        competingLeaders: [...new Set(competingElections.map(({ leader }) => leader))],
        endMs: isDangerous ? Infinity : found.endMs,
        severity: isDangerous ? ("fault" as const) : ("planned" as const),
      }));
    });
  },
  describe({ members, excluded, competingLeaders }, { who, profile, formatNames }) {
    const method = profile.library === "etcd" ? "--force-new-cluster" : "a peers.json file";
    const recovery = `${who} ${chooseSingularOrPlural(members, "was", "were")} restarted with ${method}`;
    if (excluded.length === 0) return `${recovery}.`;
    const split =
      competingLeaders.length === 0
        ? ""
        : ` ${formatNames(competingLeaders)} won an election in the old cluster afterwards, so both clusters may have accepted writes.`;
    return `${recovery}, which removed ${formatNames(excluded)} from the cluster.${split}`;
  },
  advise({ excluded }, { who, formatNames }) {
    if (excluded.length === 0) return [];
    const names = formatNames(excluded);
    return [
      {
        kind: "removeAndAddMember",
        message: `Back up the old data of ${names}, because it may contain writes that ${who} never received. Do not start a server with that data, because the server can form a second cluster. Once you have checked the recovered data, add ${names} again with an empty data directory, one member at a time.`,
      },
    ];
  },
});

export const forcedRecoveryCauseDetectors = [forcedRecovery];
