// Compares slotmesh with redis-server on random Lua scripts. See programs.stream.ts.
import { repetitions } from "../../support/repetitions.ts";
import { conformance } from "../harness/conformance.ts";
import { programStep } from "./programs.stream.ts";

conformance("programs", programStep, { steps: repetitions(3000, 25_000) });
