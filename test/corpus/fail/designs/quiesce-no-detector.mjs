// Expected: FAIL. The leader of a quiet group dies, and nobody notices.
import { hibernation } from "../../parts/hibernation.mjs";
export const variant = hibernation({ hasDetector: false });
