// Reads, validates, changes and saves the settings of one running server. Values are byte strings
// (resp/byte-text.ts).
import { bytesOf } from "../../resp/byte-text.ts";
import type { Part } from "../../resp/encode.ts";
import { fieldsOf } from "../../resp/reply-reader.ts";
import { type LiveNode, NodeReplyError } from "../live-cluster.ts";

/** A connection to a cluster node or to a standalone server. */
export type Server = Pick<LiveNode, "address" | "target" | "ask" | "askBytes">;

/** Values by directive. */
export type Settings = ReadonlyMap<string, string>;

/** Omits the directives that the server does not know. */
export async function readSettings(server: Server, ...names: readonly string[]): Promise<Settings> {
  const fields = fieldsOf(await server.askBytes("CONFIG", "GET", ...names));
  return new Map(Array.from(fields, ([name, value]) => [name, String(value ?? "")]));
}

const argumentsOf = (settings: Settings): Part[] =>
  [...settings].flatMap(([name, value]) => [name, bytesOf(value)]);

/** Sets all values or none. */
export async function writeSettings(server: Server, settings: Settings): Promise<void> {
  await server.ask("CONFIG", "SET", ...argumentsOf(settings));
}

/**
 * Rejects with a NodeReplyError if the server would not accept the values. Changes nothing: a server parses all
 * pairs of a CONFIG SET before it applies one, and this request ends with an invalid pair.
 */
export async function validateSettings(server: Server, settings: Settings): Promise<void> {
  const last = settings.has("timeout") ? "tcp-keepalive" : "timeout";
  try {
    await server.ask("CONFIG", "SET", ...argumentsOf(settings), last, "invalid");
  } catch (error) {
    if (!(error instanceof NodeReplyError && error.reply.includes(`argument '${last}'`))) throw error;
  }
}

/** Returns false if the server has no configuration file. */
export const rewriteConfiguration = (server: Server): Promise<boolean> =>
  trySave(server, ["CONFIG", "REWRITE"], "without a config file");

/** Returns false if the server replies that it has no file to save to. */
export async function trySave(
  server: Server,
  request: readonly string[],
  noFileError: string,
): Promise<boolean> {
  try {
    await server.ask(...request);
    return true;
  } catch (error) {
    if (error instanceof NodeReplyError && error.reply.includes(noFileError)) return false;
    throw error;
  }
}
