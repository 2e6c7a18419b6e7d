// Grows mixed slotmesh and redis-server clusters by 4000 slots under load, and shrinks them again. test/e2e
// has the same test for clusters of one server type.
import { describeGrowingCluster, MIXED } from "../support/growing-tests.ts";

describeGrowingCluster(4000, MIXED);
