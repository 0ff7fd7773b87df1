/**
 * Tests that reductions do not change verdicts, and that no bound turns a violation into "holds".
 */

import { testReductionsOnVariants } from "./reductions.support.ts";

testReductionsOnVariants({ variants: ["etcd-3.1.4"], maxCampaigns: 1 });
