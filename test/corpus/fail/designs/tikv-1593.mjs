// https://github.com/tikv/tikv/issues/1593 (fixed by PR 1595; also raft-rs 234 and etcd 12704)
// A leader keeps its lease after it has sent MsgTimeoutNow, although the target may then win at once.
// Expected: FAIL, a stale read (or the invariant) after a transfer, even with perfect clocks.
import { lease } from "../../parts/leases.mjs";
export const variant = lease({ checksOnRead: true, distrustsTransfers: false });
