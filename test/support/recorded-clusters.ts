/**
 * Reads the logs of real etcd clusters (3.1.4, 3.4.23 and 3.5.16), recorded while a fault was
 * injected.
 */

import { readFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";

/** The logs and the observed outcome of one run of a three-member cluster. */
export interface RecordedClusterRun {
  /**
   * The name of the run, such as `3.1.4-300x1500-run1`. It includes the etcd version, and the
   * heartbeat interval and election timeout in milliseconds.
   */
  readonly name: string;
  /**
   * The log files. `MEMBER.log` is etcd's raw output, and `MEMBER.journal` has the same lines in
   * journald's format.
   */
  readonly logs: readonly { readonly name: string; readonly text: string }[];
  /** The outcome that the recording harness observed. */
  readonly outcome: {
    readonly time_to_stable_s: number;
    readonly final_leader: string;
    readonly final_term: number | null;
    readonly campaigns: number;
    readonly leaders_elected: readonly { readonly node: string; readonly term: number }[];
    readonly leaders_deposed: readonly {
      readonly node: string;
      readonly term: number;
      readonly new_term: number;
      readonly cause: string;
    }[];
    readonly votes_ignored_by_lease: number;
    readonly never_elected_node_taken_for_leader: number;
  };
}

/** Reads all recorded clusters, sorted by name. */
export function readRecordedClusterRuns(): readonly RecordedClusterRun[] {
  const archive = readFileSync(new URL("./recorded-clusters.json.gz", import.meta.url));
  return JSON.parse(gunzipSync(archive).toString()) as RecordedClusterRun[];
}
