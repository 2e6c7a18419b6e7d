// Compares random connection commands with redis-server.
import { connectionStep } from "./connection.stream.ts";
import { conformance } from "../harness/conformance.ts";

conformance("connection", connectionStep, { state: false });
