/** The member names of a drill, and the interface of its network. */

export const drillMemberNames = ["mn-0", "mn-1", "sn-2"] as const;
export type DrillMemberName = (typeof drillMemberNames)[number];

export interface DrillNetwork {
  /** Returns a member's listen URL and advertised peer URL. */
  readonly urlsOf: (member: DrillMemberName) => { readonly listen: string; readonly peer: string };
  /** Wraps `command` so that it runs on the member's host. */
  readonly commandOn: (member: DrillMemberName, command: readonly string[]) => readonly string[];
  /** Cuts the link to `other`, or all of the member's links if it is null, until `heal`. */
  readonly breakLinks: (member: DrillMemberName, other: DrillMemberName | null) => Promise<void>;
  readonly heal: () => Promise<void>;
  /** Discards the TCP state of the member's host. The proxy network has none. */
  readonly reboot: (member: DrillMemberName) => Promise<void>;
  /** Releases all resources synchronously, so that a signal handler can call it. */
  readonly close: () => void;
}
