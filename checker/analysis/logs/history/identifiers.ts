/**
 * The strings by which logs refer to a member. One member may appear as all four:
 *
 *     4bc7141c11bf71da        its ID, in Raft's lines
 *     infra1                  its name, in the server's start-up lines
 *     http://10.0.0.1:2380    its peer URL, in lists of members
 *     logs/infra1.log         the file that holds its log
 *
 * A plain string can be assigned to any of these types, but none of them to another. So the compiler
 * rejects a name that is passed as an ID, and parsers need no casts.
 */

type Labeled<Label extends string> = string & { readonly label?: Label };

/** In lower-case hexadecimal without leading zeros, as Raft prints it. */
export type MemberId = Labeled<"ID">;
export type EtcdMemberName = Labeled<"name">;
export type PeerUrl = Labeled<"URL">;
export type FilePath = Labeled<"path">;

/**
 * What tells a member's lines from those of the others. It is the member's ID if any line states it.
 * Failing that, it is the member's name or, as a last resort, the path of its log.
 */
export type MemberKey = MemberId | EtcdMemberName | FilePath;

/** The ID that Raft logs for "no member", as in `vote: 0`. */
export const noMemberId: MemberId = "0";

/** Tests whether a member is known by its ID, and not only by its name or its log. */
export const isMemberId = (key: string): boolean => /^[0-9a-f]{1,16}$/.test(key);
