// The long version of test/conformance/scripting/programs.test.ts: runs randomly generated Lua scripts on slotmesh and
// on redis-server, and compares the replies.
import { conformance } from "../conformance/harness/conformance.ts";
import { programStep } from "../conformance/scripting/programs.stream.ts";

conformance("programs", programStep, { steps: 25_000 });
