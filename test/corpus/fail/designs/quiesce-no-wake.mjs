// Expected: FAIL. A learner restarts, and the leader sleeps on (as in TiKV 6668).
import { hibernation } from "../../parts/hibernation.mjs";
export const variant = hibernation({ learnersWake: false });
