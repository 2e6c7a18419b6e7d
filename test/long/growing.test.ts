// Adds a master to a cluster under load, moves 4000 slots to that master, and shrinks the cluster again. The
// clusters mix slotmesh and redis-server nodes. test/e2e has the same test for clusters of one server type.
import { describeGrowingCluster, MIXED } from "../support/clusters/growing-tests.ts";

describeGrowingCluster(4000, MIXED);
