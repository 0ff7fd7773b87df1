/** Troubles that only Consul, Nomad and Vault have. */

import { isCandidateLogStale } from "../etcd/raft-lines.ts";
import { groupToMap, quorumOf } from "../ingest/members.ts";
import type { ServerEvent } from "../history/history.ts";
import type { HistoryEvent } from "../history/causal-order.ts";
import type { MemberSummary } from "../history/member-summary.ts";
import { found } from "./cause.ts";
import type { Kind, Scene } from "./cause.ts";
import type { Trouble } from "./diagnosis.ts";

export const hashicorpTroubles = (scene: Scene): readonly Trouble[] =>
  scene.history.product === undefined
    ? []
    : [
        ...refusedIn(scene),
        ...movedIn(scene),
        ...ofMembers(scene, "notBootstrapped", "neverBootstrapped"),
        ...sealedIn(scene),
      ];

/** Voters refuse the candidate again and again, as its log is behind. They may say nothing else. */
function refusedIn({ story: { moments } }: Scene): readonly Trouble[] {
  const refused = moments.all.flatMap((moment) => {
    const parsed = moment.line.source === "raft" ? moment.line.parsed : null;
    return parsed?.kind === "rejectedVote" && isCandidateLogStale(parsed.fields)
      ? [{ moment, from: parsed.fields.from }]
      : [];
  });
  return [...groupToMap(refused, ({ from }) => from)].flatMap(([from, all]): readonly Trouble[] => {
    const lines = all.map(({ moment }) => moment);
    const [first, last] = [lines[0], lines.at(-1)];
    if (first === undefined || last === undefined || lines.length < refusalsMin) return [];
    return [
      { causes: [found("staleCandidate", [from], lines)], outage: null, from: first, to: last },
    ];
  });
}
/** One campaign may ask twice. */
const refusalsMin = 3;

type Configured = Extract<ServerEvent, { readonly kind: "configured" }>;

export interface ServerStart {
  readonly moment: HistoryEvent;
  readonly event: Configured;
}

/** A member's starts with the servers that it knew then. */
export const startsOf = ({ story }: Scene, { member }: MemberSummary): readonly ServerStart[] =>
  (story.moments.own.get(member.id) ?? []).flatMap((moment) =>
    moment.line.source === "server" && moment.line.event.kind === "configured"
      ? [{ moment, event: moment.line.event }]
      : [],
  );

/**
 * Members that started at another address than the one under which the others know them. The cluster bears
 * a few of them: its leader then writes to the new address.
 */
function movedIn(scene: Scene): readonly Trouble[] {
  const moved = scene.views.flatMap((view) => {
    const start = startsOf(scene, view).findLast(({ event }) => isMoved(event, view.member.id));
    return start === undefined ? [] : [{ view, ...start }];
  });
  const [first] = moved;
  if (first === undefined) return [];
  const voters = first.event.servers.filter(({ isVoter }) => isVoter).length;
  const quorum = quorumOf(voters);
  const isAlone = scene.views.length === 1;
  if (!isAlone && voters - moved.length >= quorum) return [];
  if (isAlone && first.view.lead !== null) return [];
  return [troubleOf("addressesChanged", moved)];
}

const isMoved = ({ servers, own }: Configured, id: string): boolean => {
  const known = servers.find((one) => one.id === id);
  return known !== undefined && own !== null && own !== known.id && own !== known.address;
};

interface Shown {
  readonly view: MemberSummary;
  readonly moment: HistoryEvent;
}

/** One trouble for all; it is over when they follow a leader. */
function troubleOf(kind: Kind, all: readonly Shown[]): Trouble {
  const lines = all
    .map(({ moment }) => moment)
    .toSorted((one, other) => one.position - other.position);
  const ends = all.map(
    ({ view, moment }) =>
      view.gaps.find(({ to, next }) => next !== null && (to?.position ?? 0) > moment.position)
        ?.to ?? null,
  );
  const positionOf = (end: HistoryEvent | null): number => end?.position ?? Infinity;
  const last = ends.toSorted((one, other) => positionOf(one) - positionOf(other)).at(-1);
  const causes = [
    found(
      kind,
      all.map(({ view }) => view.member.id),
      lines,
    ),
  ] as const;
  return { causes, outage: null, from: lines[0] as HistoryEvent, to: last ?? null };
}

function ofMembers(scene: Scene, event: ServerEvent["kind"], kind: Kind): readonly Trouble[] {
  const all = scene.views.flatMap((view) => {
    const moment = lastOf(scene, view, [event]);
    return moment === null ? [] : [{ view, moment }];
  });
  return all.length === 0 ? [] : [troubleOf(kind, all)];
}

/** Vault starts sealed. Until somebody unseals it, it takes no part in elections. */
function sealedIn(scene: Scene): readonly Trouble[] {
  const all = scene.views.flatMap((view) => {
    const moment = lastOf(scene, view, ["sealed", "unsealed"]);
    const isSealed =
      moment !== null && moment.line.source === "server" && moment.line.event.kind === "sealed";
    return isSealed && !view.hasEnded ? [{ view, moment }] : [];
  });
  return all.length === 0 ? [] : [troubleOf("sealed", all)];
}

const lastOf = (
  { story }: Scene,
  { member }: MemberSummary,
  kinds: readonly ServerEvent["kind"][],
): HistoryEvent | null =>
  story.moments.own
    .get(member.id)
    ?.findLast(({ line }) => line.source === "server" && kinds.includes(line.event.kind)) ?? null;
