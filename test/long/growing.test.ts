// Mixed clusters that grow by 4000 slots and shrink again under load, as test/e2e has it of those of a kind.
import { describeGrowingCluster, MIXED } from "../support/growing-tests.ts";

describeGrowingCluster(4000, MIXED);
