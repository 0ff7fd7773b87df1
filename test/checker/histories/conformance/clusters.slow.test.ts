/** The slow cases of clusters.test.ts. */

import { testClusterLogs } from "./clusters.support.ts";

testClusterLogs({ clusterStride: 1, usesEveryTransform: true, seedCount: 20 });
