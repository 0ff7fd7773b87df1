/** The state that is kept while one server's lines are translated. */

import type { ContactFailures, Election, MemberLine, TermsByRecord } from "./elections.ts";
import type { HashicorpLineKind } from "./lines.ts";

/** Facts derived from the logs of all servers. */
export interface TranslationContext {
  readonly terms: TermsByRecord;
  readonly elections: readonly Election[];
  readonly misses: ContactFailures;
}

/** What is known about the server when a line is reached. */
export interface TranslationState extends TranslationContext {
  readonly id: string;
  readonly lines: readonly MemberLine[];
  /** The Serf members that are servers. */
  readonly servers: ReadonlySet<string>;
  readonly hasPreVote: boolean;
  /** The first address that the server logged as its own. */
  readonly address: string | undefined;
  /** The leader named by the last heartbeat timeout, or "". */
  unheard: string;
  /** How often it has failed to reach each peer, before its first line about a role. */
  readonly tries: Map<string, number>;
  term: number;
  role: "follower" | "candidate" | "leader";
  lead: string | null;
  /** The leader whose heartbeats stopped, or null. */
  missed: string | null;
  before: HashicorpLineKind | null;
  /** Whether the server has ever had data. */
  hasRun: boolean;
}
