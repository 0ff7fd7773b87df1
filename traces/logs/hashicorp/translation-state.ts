/** The state that is kept while one server's lines are translated. */

import type { ContactFailures, Election, MemberLine, TermsByRecord } from "./elections.ts";
import type { HashicorpLineKind } from "./lines.ts";

/** What all logs tell. */
export interface TranslationContext {
  readonly terms: TermsByRecord;
  /** Of all servers. */
  readonly elections: readonly Election[];
  readonly misses: ContactFailures;
}

/** What is known about the server when a line is reached. */
export interface TranslationState extends TranslationContext {
  readonly id: string;
  readonly lines: readonly MemberLine[];
  /** Serf's other members are no servers. */
  readonly servers: ReadonlySet<string>;
  readonly hasPreVote: boolean;
  /** The first that it gives as its own. */
  readonly address: string | undefined;
  /** The leader that its last timeout names; "": none. */
  unheard: string;
  /** How often it has failed to reach each peer, before its first line about a role. */
  readonly tries: Map<string, number>;
  term: number;
  role: "follower" | "candidate" | "leader";
  lead: string | null;
  /** The leader that it no longer heard. */
  missed: string | null;
  before: HashicorpLineKind | null;
  /** Has it ever had data? */
  hasRun: boolean;
}
