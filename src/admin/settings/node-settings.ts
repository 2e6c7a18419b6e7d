// Reads, validates, changes and saves the settings of one running server. Values are byte strings
// (base/byte-text.ts).
import { bytesOf } from "../../base/byte-text.ts";
import { ignoreReply } from "../../client/errors.ts";
import type { Part } from "../../resp/encode.ts";
import { fieldsOf } from "../../resp/reply-reader.ts";
import type { LiveNode } from "../live-cluster.ts";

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
  const ignoreLast = ignoreReply(new RegExp(`argument '${last}'`));
  await server.ask("CONFIG", "SET", ...argumentsOf(settings), last, "invalid").catch(ignoreLast);
}

/** Returns false if the server has no configuration file. */
export const rewriteConfiguration = (server: Server): Promise<boolean> =>
  trySave(server, ["CONFIG", "REWRITE"], /without a config file/);

/** Returns false if the server replies that it has no file to save to. */
export const trySave = async (server: Server, request: readonly string[], noFile: RegExp): Promise<boolean> =>
  (await server.ask(...request).catch(ignoreReply(noFile))) !== undefined;
