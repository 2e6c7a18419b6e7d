// Compares slotmesh with redis-server on random Lua scripts. See programs.stream.ts.
import { conformance } from "../harness/conformance.ts";
import { programStep } from "./programs.stream.ts";

conformance("programs", programStep, { steps: 3000 });
