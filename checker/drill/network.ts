/** The members of a drill, and what their network must be able to do. */

export const drillMemberNames = ["mn-0", "mn-1", "sn-2"] as const;
export type DrillMemberName = (typeof drillMemberNames)[number];

export interface DrillNetwork {
  /** Where a member listens for its peers, and the URL that it gives them. */
  readonly urlsOf: (member: DrillMemberName) => { readonly listen: string; readonly peer: string };
  /** The command that runs `command` on the member's machine. */
  readonly commandOn: (member: DrillMemberName, command: readonly string[]) => readonly string[];
  /** Breaks the member's link with one other, or with all (null), until `heal`. */
  readonly breakLinks: (member: DrillMemberName, other: DrillMemberName | null) => Promise<void>;
  readonly heal: () => Promise<void>;
  /** What is left of a killed server's connections is gone, where the machines are real. */
  readonly reboot: (member: DrillMemberName) => Promise<void>;
  /** At once, as after a signal. */
  readonly close: () => void;
}
