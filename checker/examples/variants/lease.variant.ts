// A leader lease: for a while after a majority has answered its heartbeats, a leader answers reads
// alone. It is the lease of the guide, with types and with an invariant of its own.
import { appliedMembership, ignore, isMessage, termAt, update, type VariantModule } from "quorate";

export interface Lease {
  /** The ticks for which the lease is still valid. */
  readonly ticks: number;
  /** The voters that have answered since the last tick. */
  readonly acks: readonly number[];
  /** A transfer lets its target campaign at any time, so the leader takes no further lease. */
  readonly isRevoked: boolean;
  /** A member that restarts forgets whom it answered, so it stays out of elections for these ticks. */
  readonly wait: number;
}

const noLease: Lease = { ticks: 0, acks: [], isRevoked: false, wait: 0 };

export const variant: VariantModule<Lease> = {
  // The ticks that etcd adds after a restart would shorten the wait.
  extends: "etcd-3.6+no-tick-advance",
  timing: { skew: 1, delay: 0 },
  own: noLease,
  invariants: [
    {
      name: "LeaseIsExclusive",
      description: "While a leader has a lease, no member leads a later term.",
      checkState({ members }) {
        const leaders = members.filter(({ up, role }) => up && role === "leader");
        const stale = leaders.find(
          ({ own, term }) => own?.["ticks"] !== 0 && leaders.some((other) => other.term > term),
        );
        return stale ? `${stale.name} still has a lease, but it has been replaced` : null;
      },
    },
  ],
  step(node, input, rules, base) {
    const { ticks, acks, isRevoked, wait } = node.own;
    if (input.kind === "readIndex" && ticks > 0 && termAt(node, node.commit) === node.term)
      return { ...ignore(node), readStates: [{ index: node.commit, context: input.context }] };
    const isElection = isMessage(input, "MsgPreVote", "MsgVote", "MsgTimeoutNow");
    const waits = wait > 0 && (isElection || input.kind === "tick");
    const result = waits ? ignore(node) : base(node, input, rules);
    const keep = (lease: Partial<Lease>) => update(result, { own: { ...noLease, ...lease } });
    if (input.kind === "restart") return keep({ wait: rules.electionTick });
    if (wait > 0) return keep({ wait: input.kind === "tick" ? wait - 1 : wait });
    if (result.node.role !== "leader") return keep({});
    if (isRevoked || result.node.leadTransferee !== 0) return keep({ isRevoked: true });
    if (input.kind === "tick") return keep({ ticks: Math.max(0, ticks - 1) });
    if (!isMessage(input, "MsgHeartbeatResp") || input.message.term !== node.term) return result;

    // With CheckQuorum, a follower that has heard a heartbeat gives no vote for an election timeout.
    // The leader's clock may go from 1 tick ahead to 1 tick behind, so the lease is 2 ticks shorter.
    const { voters } = appliedMembership(node, rules);
    const answered = voters.filter((id) => [node.id, input.message.from, ...acks].includes(id));
    const hasMajority = answered.length > voters.length / 2;
    return keep(
      hasMajority ? { ticks: Math.max(0, rules.electionTick - 2) } : { ticks, acks: answered },
    );
  },
};
