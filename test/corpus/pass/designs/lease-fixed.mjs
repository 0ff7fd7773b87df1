// Control for sofa-jraft-34 and tikv-1593: both are fixed. Expected: PASS.
import { lease } from "../../parts/leases.mjs";
export const variant = lease({ checksOnRead: true, distrustsTransfers: true });
