// Expected: FAIL. If one follower cannot reach the leader, both time out and depose it.
import { quiescence } from "./quiescence.mjs";
export const variant = quiescence({ wakesLeader: false });
