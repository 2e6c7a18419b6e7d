// Preloaded by run.ts. Makes the embedded nodes of a test process choose ports from that process's range, so that
// they do not get a port to which the nodes of another process's cluster still try to connect.
import { mock } from "bun:test";
import * as ports from "../../src/embed/nodes/ports.ts";
import { borrowPort } from "./ports.ts";

await mock.module("../../src/embed/nodes/ports.ts", () => ({ ...ports, randomPort: borrowPort }));
