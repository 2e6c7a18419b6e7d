// Compares slotmesh with redis-server on random commands of all data types that share a few keys. See
// mixed.stream.ts.
import { conformance } from "../harness/conformance.ts";
import { mixedStep } from "./mixed.stream.ts";

conformance("all types", mixedStep, { steps: 8000 });
