/**
 * Defines the four procedures to which `incident` refers an operator. A procedure is a list of steps
 * that changes a cluster's members or data. A cause only selects one, and never words its own version.
 *
 * Each must be safe even if the diagnosis is wrong, because logs can mislead. For example, two of three
 * members come back with empty disks, and elect a leader. If their earlier logs are gone, all that we
 * see is a healthy cluster in which the third member is down. To start that member would overwrite
 * the last copy of the data.
 *
 * Every procedure therefore keeps three rules:
 *
 * 1. It asks the live cluster whether it applies, and names the procedure to follow if it does not.
 * 2. It saves the data that it could harm. It moves data away, but never deletes any.
 * 3. Its commands use shell variables, and contain no text from the logs.
 *
 * The steps follow etcd's operations guide, to which each procedure links.
 * test/integration/etcd-cluster/procedures.integration.test.ts runs them on real servers.
 */

import type { Procedure, ProcedureId } from "#checker/reports/incident.ts";

interface ProcedureDefinition extends Omit<Procedure, "id" | "variables"> {
  /** What the Fix says about it. It must do no harm to someone who reads no further. */
  readonly firstStep: string;
}

const titles: Readonly<Record<ProcedureId, string>> = {
  startMember: "Start a member that is down",
  replaceMember: "Replace a member",
  recoverWithoutQuorum: "Recover without a quorum",
  freeQuota: "Free the quota",
};

/** What the reader must know before any procedure. */
export const procedurePreface =
  "Set the shell variables before you run a command, and give etcdctl your usual options for TLS. " +
  "Before etcd 3.4, also set ETCDCTL_API=3. Handle files as the user that runs etcd. " +
  "If a member has a separate --wal-dir, copy or move its contents along with the data directory.";

const variables: Procedure["variables"] = [
  { name: "DATA_DIR", meaning: "The member's --data-dir" },
  { name: "COPY", meaning: "A path that does not exist yet, on a disk with enough room" },
  { name: "ENDPOINT", meaning: "The client URL of the one member that the step tells you to ask" },
  {
    name: "KEY",
    meaning: "A key that was created shortly before the fault, and that no client creates again",
  },
  { name: "NEW_FILE", meaning: "A path for the snapshot that does not exist yet" },
  { name: "SNAPSHOT", meaning: "The path of the snapshot file to examine or restore" },
  { name: "NAME", meaning: "The member's --name" },
  { name: "PEER_URL", meaning: "The URL at which its peers reach the member" },
  { name: "ID", meaning: 'The ID that "etcdctl member list" shows for the member' },
  { name: "NEW_ID", meaning: 'The ID that "etcdctl member add" has printed' },
  { name: "MEMBERS", meaning: "All members of the new cluster, as NAME=PEER_URL,NAME=PEER_URL,…" },
  { name: "TOKEN", meaning: "A word that no earlier cluster has had as its token" },
  { name: "REVISION", meaning: 'The revision that "etcdctl endpoint status" has printed' },
];

// Each command asks a single member. With --cluster, a member that has split off would list only itself.
const etcdctl = 'etcdctl --endpoints "$ENDPOINT"';

/** This read needs a quorum, so an answer also shows that the member is part of one. */
const readKey = `${etcdctl} get "$KEY" --keys-only`;
const listMembers = `${etcdctl} member list`;

// etcdctl overwrites a file without asking, so this must not share a variable with a backup to restore.
const saveSnapshot = `${etcdctl} snapshot save "$NEW_FILE"`;

// The data directory may be a mount point, so the commands handle only its subdirectory "member".
const copyData = 'cp -a "$DATA_DIR/member" "$COPY"';

// An operator may have tried this option already. It acts at every start, even on restored data: the
// member drops all its peers, and they exit when it tells them that they were removed.
const dropForceOption =
  "First take --force-new-cluster (or ETCD_FORCE_NEW_CLUSTER) out of the options, if it is there: it would split the cluster.";

// Such a member is a majority of its own list, and it has the key unless it was far behind. By that test
// alone, an operator would keep it and replace the members that have the latest writes.
const ifVoterIsMissing =
  "If a list lacks a voter that you did not remove, as after --force-new-cluster, that member may lack writes";

/** @param remedy - Completes the sentence about a member that keeps giving a wrong answer. */
const verifyOneCluster = (remedy: string) => ({
  text:
    "Ask every running member. Each must print the key, and the same list of members. " +
    "If one does not, ask it again after a minute. If it gives no answer, its log says why: too many others may still be down. " +
    `If it still answers without the key or with another list, keep clients from writing, and ${remedy}. ` +
    "Keep all copies until you have checked your data.",
  commands: [readKey, listMembers],
});

const turnToRecovery = `follow "${titles.recoverWithoutQuorum}", which first checks whether a restore is needed`;

const startMember: ProcedureDefinition = {
  title: titles.startMember,
  firstStep:
    "Before you start or reconnect a member, copy its data directory, and check that the running members still have your data.",
  steps: [
    {
      text:
        "Keep the member from starting by itself, and copy its data. One that is only cut off can keep running. " +
        "If the directory is missing, do not start the member, because it would come up empty. " +
        `Mount its disk, or follow "${titles.replaceMember}".`,
      commands: [copyData],
    },
    {
      text:
        "Ask each of the other running members. Without a quorum, one or both commands may time out, and you can still go on. " +
        "If one answers without the key, it may only lag, so ask it again after a minute. " +
        `If it still lacks the key, it may have lost data and could overwrite this member's: follow "${titles.recoverWithoutQuorum}" instead. ` +
        `If one no longer lists this member, follow "${titles.replaceMember}" instead.`,
      commands: [`${readKey} --consistency=s`, listMembers],
    },
    {
      text:
        "Only if the member's address has changed: put the new address in its --listen and --advertise options, " +
        "and tell one of the running members. That needs a quorum.",
      commands: [`${etcdctl} member update "$ID" --peer-urls "$PEER_URL"`],
    },
    {
      text:
        `${dropForceOption} ` +
        "Start the member with its usual options and its own data directory, or repair its connection. " +
        `If its data turns out to be damaged, follow "${titles.replaceMember}".`,
      commands: [],
    },
    verifyOneCluster(turnToRecovery),
  ],
  mayLose:
    "The member discards any entries that the leader does not have. Unless other members have lost data, " +
    "no client was told that those writes had succeeded. They remain in the copy.",
  documentation: "https://etcd.io/docs/v3.6/op-guide/failures/",
};

const replaceMember: ProcedureDefinition = {
  title: titles.replaceMember,
  firstStep:
    "Before you replace a member, check that a quorum of the others has your data, and save a snapshot from one of them.",
  steps: [
    {
      text:
        "Ask each of the members that you want to keep. Go on only if those that print the key are a majority of the voters that they list. " +
        `Otherwise follow "${titles.recoverWithoutQuorum}" instead. ` +
        `${ifVoterIsMissing}: follow that procedure then too.`,
      commands: [readKey, listMembers],
    },
    {
      text: "Save a snapshot from a member that printed the key. Until the last step, ask only that member.",
      commands: [saveSnapshot],
    },
    {
      text:
        "Stop the member that is to be replaced, and keep it from starting by itself. " +
        "Move its data away, if it has any, even if it seems empty. With that data it could lead a cluster of its own.",
      commands: ['mv "$DATA_DIR/member" "$COPY"'],
    },
    {
      text:
        "Remove the member, if it is still listed. " +
        "If you replace several members, take each of them this far, and then add them one at a time.",
      commands: [`${etcdctl} member remove "$ID"`],
    },
    {
      text:
        "Add it again as a learner, which does not count toward the quorum. Before etcd 3.4, omit --learner. " +
        "If etcd refuses because another member is down or has only just connected, try again once all are connected.",
      commands: [`${etcdctl} member add "$NAME" --peer-urls "$PEER_URL" --learner`],
    },
    {
      text:
        `${dropForceOption} ` +
        "Start the member with the values of --initial-cluster and --initial-cluster-state that the last command printed, " +
        "in place of its old ones. With the old values it could found a new cluster.",
      commands: [],
    },
    {
      text:
        "Make the learner a voter. etcd refuses until it has caught up, so you may have to try again. " +
        "Before etcd 3.4, skip this step: the member is a voter already.",
      commands: [`${etcdctl} member promote "$NEW_ID"`],
    },
    verifyOneCluster(turnToRecovery),
  ],
  mayLose:
    "Any writes that only this member has, such as those that it accepted in a cluster of its own. They remain in the copy.",
  documentation:
    "https://etcd.io/docs/v3.6/op-guide/runtime-configuration/#replace-a-failed-machine",
};

// This restores a snapshot, as etcd's guide recommends, and does not use --force-new-cluster. A restore
// also works from a backup, and its new cluster ID keeps a forgotten member of the old cluster out.
const recoverWithoutQuorum: ProcedureDefinition = {
  title: titles.recoverWithoutQuorum,
  firstStep: "Before you start, remove or restore any member, copy every data directory.",
  steps: [
    {
      text:
        "Ask each running member, because a restore is the last resort. " +
        `${ifVoterIsMissing}: skip the rest of this step. ` +
        `If those that print the key are a majority of the voters that they list, follow "${titles.replaceMember}" for the others instead. ` +
        `If none answers without the key, and a majority still has its data, follow "${titles.startMember}" instead, unless its check has led you here.`,
      commands: [readKey, listMembers],
    },
    {
      text:
        "Stop every member, and keep it from starting by itself. That includes any member that you cannot reach now. " +
        "Then copy the data of each member that has any.",
      commands: [copyData],
    },
    {
      text:
        "Choose the snapshot to restore. The candidates are your latest backup, and the file snap/db in each copy. " +
        "Leave out the members that came back empty, answered without the key, or were found corrupt. " +
        "A member that was restored or started with --force-new-cluster may have gone on from older data, " +
        "so a higher revision does not show that it has the others' writes. If there is such a member, decide whose writes to keep, " +
        "and leave out the other side. " +
        "Of the rest, take the one with the highest revision. If none is left, go no further, and look for a disk that is not mounted. " +
        "Before etcd 3.5, use etcdctl in place of etcdutl.",
      commands: ['etcdutl snapshot status "$SNAPSHOT" --write-out=json'],
    },
    {
      text:
        "Give that same file to every member of the new cluster, and restore it there. Omit --skip-hash-check for a backup. " +
        "If clients watch or cache keys, as Kubernetes does, add --bump-revision=1000000000 --mark-compacted. " +
        "If your release lacks those options, restart such clients afterward.",
      commands: [
        'etcdutl snapshot restore "$SNAPSHOT" --skip-hash-check --data-dir "$COPY.restored" --name "$NAME" ' +
          '--initial-advertise-peer-urls "$PEER_URL" --initial-cluster "$MEMBERS" --initial-cluster-token "$TOKEN"',
      ],
    },
    {
      text: "On each of those members, move the old data away, if it has any, and put the restored data in its place.",
      commands: ['mv "$DATA_DIR/member" "$COPY.old"', 'mv "$COPY.restored/member" "$DATA_DIR/"'],
    },
    {
      text: `${dropForceOption} Start those members with their usual options. Never start a member with its old data again.`,
      commands: [],
    },
    verifyOneCluster(
      "repeat this procedure from step 2, with new paths and a new token. Your first copies remain candidates in step 3",
    ),
  ],
  mayLose:
    "Every write that the chosen file lacks. A backup lacks all later writes. A member's file lacks those that it had not received, " +
    "and those of its last moments if it was killed. Writes to a second cluster are lost too. The copies keep whatever their members had.",
  documentation: "https://etcd.io/docs/v3.6/op-guide/recovery/",
};

const freeQuota: ProcedureDefinition = {
  title: titles.freeQuota,
  firstStep:
    "Before you free the quota, check that NOSPACE is the only alarm, and save a snapshot.",
  steps: [
    {
      text:
        "Ask any member for the alarms. Go on only if NOSPACE is the only kind. " +
        "A later step disarms all of them, and would let a corrupt member serve writes again.",
      commands: [`${etcdctl} alarm list`],
    },
    {
      text: "Save a snapshot, preferably on another disk than etcd's.",
      commands: [saveSnapshot],
    },
    {
      text: "Read the current revision, and discard the history before it. Every key keeps its current value.",
      commands: [
        `${etcdctl} endpoint status --write-out=json`,
        `${etcdctl} compact --physical "$REVISION" --command-timeout=5m`,
      ],
    },
    {
      text:
        "Defragment every member, one at a time. A member serves no requests meanwhile, " +
        "and needs free disk space for a second copy of its database.",
      commands: [`${etcdctl} defrag --command-timeout=5m`],
    },
    {
      text:
        "Disarm the alarm. If it returns, the current values alone fill the quota. " +
        "Then raise --quota-backend-bytes on every member, restart one at a time, and disarm the alarm again.",
      commands: [`${etcdctl} alarm disarm`],
    },
    verifyOneCluster(
      'run "quorate incident" on the latest logs, because a full quota does not explain that',
    ),
  ],
  mayLose:
    "The earlier values of all keys. A client that reads or watches from an old revision gets an error. The snapshot keeps that history.",
  documentation: "https://etcd.io/docs/v3.6/op-guide/maintenance/#space-quota",
};

const definitions: Readonly<Record<ProcedureId, ProcedureDefinition>> = {
  startMember,
  replaceMember,
  recoverWithoutQuorum,
  freeQuota,
};

/** Returns the sentences with which a Fix selects a procedure: its safe first step, and its title. */
export function referToProcedure(id: ProcedureId): string {
  const { firstStep, title } = definitions[id];
  return `${firstStep} All the steps are in the report, under "${title}".`;
}

/** Returns the selected procedures in their order, and then any others to which their steps lead. */
export function listProcedures(selected: readonly ProcedureId[]): Procedure[] {
  const ids = new Set(selected);
  // The loop also visits the IDs that it adds.
  for (const id of ids) for (const next of listAlternatives(id)) ids.add(next);
  return [...ids].map(describeProcedure);
}

function listAlternatives(id: ProcedureId): ProcedureId[] {
  const { steps } = definitions[id];
  const allIds = Object.keys(titles) as ProcedureId[];
  return allIds.filter((other) => steps.some(({ text }) => text.includes(titles[other])));
}

function describeProcedure(id: ProcedureId): Procedure {
  const { title, steps, mayLose, documentation } = definitions[id];
  const script = steps.flatMap(({ commands }) => commands).join("\n");
  const used = variables.filter(({ name }) => script.includes(`$${name}`));
  return { id, title, variables: used, steps, mayLose, documentation };
}

/** One or more sentences, and the procedure by which to act on them if that could harm data. */
export interface Advice {
  readonly text: string;
  readonly procedure?: ProcedureId;
}
