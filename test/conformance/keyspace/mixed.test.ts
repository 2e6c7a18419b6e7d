// Compares slotmesh with redis-server on random commands of all data types that share a few keys. See
// mixed.stream.ts.
import { conformance } from "../harness/conformance.ts";
import { routedMixedStep } from "./mixed.stream.ts";

conformance("all types", routedMixedStep, { steps: 8000 });
