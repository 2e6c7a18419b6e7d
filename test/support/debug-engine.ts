// Preload script that selects the debug build of the WebAssembly engine, which has assertions enabled. The
// choice applies to the test process and to the servers that the tests start.
import { chooseEngine } from "../../src/engine/binary.ts";

chooseEngine("debug");
process.env["SLOTMESH_TEST_ENGINE"] = "debug";
