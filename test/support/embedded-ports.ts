// Preloaded by run.ts. Makes the embedded nodes of a test process choose ports from that process's range.
// Otherwise another test process could take the port of a killed node before the node restarts.
import { mock } from "bun:test";
import * as nodeStart from "../../src/embed/nodes/node-start.ts";
import { borrowPort } from "./ports.ts";

await mock.module("../../src/embed/nodes/node-start.ts", () => ({ ...nodeStart, randomPort: borrowPort }));
