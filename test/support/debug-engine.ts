// Preload script that selects the debug build of the engine, for the test process and for the servers that it
// starts.
import { chooseEngine } from "../../src/engine/binary.ts";

chooseEngine("debug");
process.env["SLOTMESH_TEST_ENGINE"] = "debug";
