// Expected: PASS.
import { quiescence } from "../../parts/quiescence.mjs";
export const variant = quiescence({ wakesLeader: true });
