// Adds a master to a cluster under load, moves 4000 slots to that master, and shrinks the cluster again. Two
// clusters run side by side: first one of each server type, and then two that mix slotmesh and redis-server.
import { describeGrowingCluster, MIXED, PURE } from "../../support/clusters/growing-tests.ts";

describeGrowingCluster(4000, PURE);
describeGrowingCluster(4000, MIXED);
