// Adds a master to a cluster under load and removes it again. A Redis cluster and a slotmesh cluster run this
// scenario side by side and must match after every step. The soak `large` moves more slots, also in mixed clusters.
import { describeGrowingCluster, PURE } from "../../support/clusters/growing-tests.ts";

describeGrowingCluster(31, PURE);
