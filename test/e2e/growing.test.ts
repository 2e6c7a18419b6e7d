// Adds a master to a cluster under load and removes it again. Two clusters run the scenario side by side and
// must match after every step. Mixed Redis and slotmesh clusters move fewer slots here; test/long runs them
// at full size.
import { describeGrowingCluster, MIXED, PURE } from "../support/growing-tests.ts";

describeGrowingCluster(4000, PURE);
describeGrowingCluster(400, MIXED);
