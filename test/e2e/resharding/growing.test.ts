// Adds a master to a cluster under load and removes it again. Two clusters run this scenario side by side and
// must match after every step. The first pair is a Redis cluster and a slotmesh cluster. The second pair is
// two clusters that mix both servers. The mixed clusters move only 400 slots here, and more in test/long.
import { describeGrowingCluster, MIXED, PURE } from "../../support/clusters/growing-tests.ts";
import { IS_LONG_RUN, repetitions } from "../../support/repetitions.ts";

describeGrowingCluster(repetitions(100, 4000), PURE);
if (IS_LONG_RUN) describeGrowingCluster(400, MIXED);
