/**
 * Defines the member names of the etcd clusters that `quorate drill` starts, and the interface
 * through which it controls their network. netns.ts and proxy.ts implement that interface.
 */

/** The names of the three members, which are the same as in the model's built-in scenarios. */
export const drillMemberNames = ["mn-0", "mn-1", "sn-2"] as const;
export type DrillMemberName = (typeof drillMemberNames)[number];

export interface DrillNetwork {
  /** Returns a member's listen URL and advertised peer URL. */
  readonly urlsOf: (member: DrillMemberName) => { readonly listen: string; readonly peer: string };
  /** Wraps `command` so that it runs on the member's host. */
  readonly commandOn: (member: DrillMemberName, command: readonly string[]) => readonly string[];
  /**
   * Breaks the link between `member` and `other` until `heal` is called. If `other` is null, breaks
   * all links of `member`.
   */
  readonly breakLinks: (member: DrillMemberName, other: DrillMemberName | null) => Promise<void>;
  readonly heal: () => Promise<void>;
  /** Discards the TCP state of the member's host. This is a no-op for the proxy network. */
  readonly reboot: (member: DrillMemberName) => Promise<void>;
  /** Releases all resources synchronously, so that a signal handler can call it. */
  readonly close: () => void;
}
