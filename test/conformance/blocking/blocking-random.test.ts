// Compares random blocking commands and writes with redis-server.
import { randomBlocking } from "../harness/blocking-random.ts";

randomBlocking();
