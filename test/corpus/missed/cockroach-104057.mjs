// Expected: FAIL StepDowns:0 with one broken link, which a default check lacks. Both followers then time out.
import { quiescence } from "../parts/quiescence.mjs";
export const variant = quiescence({ wakesLeader: false });
