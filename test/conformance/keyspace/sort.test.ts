// Compares slotmesh with redis-server on random SORT and SORT_RO commands. See sort.stream.ts.
import { conformance } from "../harness/conformance.ts";
import { sortingStep } from "./sort.stream.ts";

conformance("sorting", sortingStep, { steps: 5000 });
