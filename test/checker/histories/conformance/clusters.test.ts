/**
 * Tests log validation on complete, truncated and lossy logs. The logs come from real clusters,
 * from the model, and from mutants (variants with a deliberate bug).
 */

import { testClusterLogs } from "./clusters.support.ts";

testClusterLogs({ clusterStride: 5, usesEveryTransform: false, seedCount: 5 });
