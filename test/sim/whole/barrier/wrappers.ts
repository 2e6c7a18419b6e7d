// The other ways in which a client can run the same requests. Each takes a different path through the node.
import type { Argument } from "../../../support/resp.ts";
import { TAG } from "./testbed.ts";

export type Pipeline = readonly (readonly Argument[])[];

/** A key that only a flush changes. */
export const UNTOUCHED = `${TAG}untouched`;

/** Defines the function `call`, which runs its arguments as a command. */
export const LIBRARY = `#!lua name=calls
redis.register_function('call', function(_, args) return redis.pcall(unpack(args)) end)`;

const SCRIPT = "return redis.pcall(unpack(ARGV))";

/** A script's SELECT would not outlast the script. */
const eachAfter =
  (...start: readonly Argument[]) =>
  (requests: Pipeline): Pipeline =>
    requests.map((request) => (request[0] === "SELECT" ? request : [...start, ...request]));

type Wrapper = (requests: Pipeline) => Pipeline;

/** A replica accepts these. */
export const READ_ONLY_WRAPPERS: readonly Wrapper[] = [
  (requests) => [["GET", UNTOUCHED], ...requests, ["GET", UNTOUCHED], ["PING"]],
  (requests) => [["CLIENT", "NO-TOUCH", "ON"], ...requests],
  (requests) => [["MULTI"], ...requests, ["EXEC"]],
  // The scripts do not declare the keys that they use.
  eachAfter("EVAL", SCRIPT, 1, UNTOUCHED),
];

export const WRAPPERS: readonly Wrapper[] = [...READ_ONLY_WRAPPERS, eachAfter("FCALL", "call", 1, UNTOUCHED)];
