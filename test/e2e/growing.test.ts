// A cluster that grows by a master and shrinks again under load: two clusters tell the story side by side, and both must
// come to the same at every step. test/long moves as many slots in mixed clusters as here in those of a kind.
import { describeGrowingCluster, MIXED, PURE } from "../support/growing-tests.ts";

describeGrowingCluster(4000, PURE);
describeGrowingCluster(400, MIXED);
