/**
 * Recognizes the signs that etcd wrote a line. They matter because any Go program can log
 * `panic: …` or `flag provided but not defined`. From a sidecar in etcd's pod, such a line must not
 * become a member that failed to start. From etcd, it may be all that the member's log holds.
 */

import type { ServerLogEvent } from "#checker/analysis/logs/history/history.ts";
import type { ExtractedLogMessage } from "./extract-message.ts";

/** The events that the lines of other programs and of the journal can also produce. */
const genericEventKinds: ReadonlySet<ServerLogEvent["kind"]> = new Set([
  "memberMap",
  "stopping",
  "rebooted",
  "exitReport",
  "panic",
]);

/** Tests whether a message's content can only come from etcd. */
export function isEtcdMessage(message: ExtractedLogMessage): boolean {
  if (message.kind === "raft") return true;
  return (
    message.kind === "server" && message.events.some(({ kind }) => !genericEventKinds.has(kind))
  );
}

/** The packages that only the server uses. Raft and etcdmain are missing, as they have other users. */
const serverPackage = [
  "etcdserver|etcdhttp|embed|mvcc|wal|rafthttp|v3rpc|(?:v3)?compactor|traceutil",
  String.raw`(?:pkg\/)?fileutil`,
  // Many programs have a package "auth", so only the likes of etcd's auth/store.go count.
  String.raw`auth(?=: |\/s)`,
].join("|");

/** What precedes the source file in zap's formats: `"caller":"` in JSON, and a tab on the console. */
const beforeZapCaller = String.raw`caller\W{1,6}|\t`;
/** capnslog's level, as in `W | `. A Markdown table escapes the bar. */
const capnslogLevel = String.raw`[INWEC] \\?\| `;

const etcdSource = new RegExp(
  [
    // `W | wal: …`, or `"caller":"mvcc/kvstore.go:380"`. zap_raft.go only passes on Raft's lines.
    String.raw`(?:${beforeZapCaller}|${capnslogLevel})(?:${serverPackage})(?:: |\/(?!zap_raft)\w+\.go:)`,
    // The lines with which a server fails to start.
    String.raw`etcd \[flags\]`,
    "etcdmain: error verifying",
    String.raw`C \\?\| etcdmain: `,
    String.raw`(?:${beforeZapCaller})etcdmain\/etcd\.go:`,
  ].join("|"),
);

/** Tests whether a line names a part of the etcd server as its source. */
export const hasEtcdSource = (line: string): boolean => etcdSource.test(line);

/** Tests whether the journal gives a program that runs etcd as the writer, as in ` k3s[77]: `. */
export const hasEtcdUnit = (line: string): boolean =>
  /\s(?:etcd|k3s|rke2)[\w-]*\[\d+\]: /.test(line);
