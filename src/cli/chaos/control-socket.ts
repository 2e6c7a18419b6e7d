// The control socket through which `slotmesh chaos` sends requests, in RESP, to the supervisor process of
// `slotmesh cluster`. It is a Unix socket in a directory that only the current user can access. The socket is
// named after the cluster's first port, which is unique among running clusters.
//
// Windows uses a named pipe instead. A pipe does not appear in the directory, so an empty marker file is
// created there for discovery.
import { shortReasonOf } from "../../client/errors.ts";
import { RespClient } from "../../client/resp-client.ts";
import { absolute, listDirectory, problemOf, remove, replaceFile, userDirectory } from "../../io/disk.ts";
import { digest } from "../../io/hash.ts";
import { isServed, listenAt, type Connection, type Listener } from "../../io/sockets.ts";
import { ReplyError } from "../../resp/errors.ts";
import { ReplyReader, type ReplyValue } from "../../resp/reply-reader.ts";
import { listenOnPath } from "../../io/serving/listen.ts";

const CONNECT_TIMEOUT_MS = 2000;
const SOCKET_SUFFIX = ".sock";
const OWNER_ONLY_MODE = 0o600;

const encoder = new TextEncoder();

const pathOf = (port: number): string => absolute(`${port}${SOCKET_SUFFIX}`, userDirectory());

const IS_WINDOWS = process.platform === "win32";

/**
 * Returns the path of the Unix socket, or the name of the pipe on Windows. The pipe needs no extra
 * protection: by default, only the user who created a pipe can write to it.
 */
const addressOf = (port: number): string =>
  IS_WINDOWS ? `\\\\.\\pipe\\slotmesh-${digest("sha1", pathOf(port))}` : pathOf(port);

async function openListener(port: number): Promise<Listener> {
  const path = pathOf(port);
  if (!IS_WINDOWS) return await listenOnPath(path, path, OWNER_ONLY_MODE);
  replaceFile(path, "", false);
  const pipe = await listenAt(addressOf(port), path);
  return {
    ...pipe,
    stop() {
      pipe.stop();
      problemOf(() => remove(path)); // a leftover file is harmless, because its pipe is gone
    },
  };
}

/**
 * Serves the control socket. Rejects with a StartError or a DiskError if the socket cannot be created.
 * @param port the cluster's first port
 * @param execute runs a request and returns a one-line result; a rejection becomes an error reply
 */
export async function listenForControl(
  port: number,
  execute: (words: readonly string[]) => Promise<string>,
): Promise<Listener> {
  const listener = await openListener(port);
  const serve = async (connection: Connection, request: ReplyValue): Promise<void> => {
    const words = Array.isArray(request) ? request.map(String) : [String(request)];
    const line = await execute(words).then(
      (text) => `+${text}`,
      (error: unknown) => `-ERR ${shortReasonOf(error).replace(/^ERR /, "")}`, // avoid a doubled ERR prefix if the error is a node's error reply
    );
    connection.send(encoder.encode(`${line.replaceAll(/\s+/g, " ")}\r\n`));
  };
  listener.serve((connection) => {
    const reader = new ReplyReader(); // a request is an array of bulk strings, which the reply parser can read
    return {
      received: (chunk) => {
        reader.feed(chunk);
        try {
          for (let words = reader.next(); words !== undefined; words = reader.next())
            void serve(connection, words);
        } catch {
          connection.close(); // not RESP
        }
      },
      closed: () => {},
    };
  });
  return listener;
}

/** Returns the first port of each cluster that the current user is running on this machine. */
export async function runningClusterPorts(): Promise<readonly number[]> {
  const names = listDirectory(userDirectory()).filter((name) => name.endsWith(SOCKET_SUFFIX));
  const ports = names.map((name) => Number(name.slice(0, -SOCKET_SUFFIX.length)));
  const areServed = await Promise.all(ports.map((port) => isServed(addressOf(port))));
  return ports.filter((_, i) => areServed[i]);
}

/** Sends a request to a cluster's supervisor. Rejects on an error reply or a closed connection. */
export function askSupervisor(port: number, words: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    const target = { host: "", port, path: addressOf(port) };
    const client = new RespClient(target, {
      read: (reader) => reader.next(),
      connectTimeoutMs: CONNECT_TIMEOUT_MS,
      closed: ({ kind, reason, cause }) =>
        reject(cause ?? new Error(kind === "closed" ? "the cluster has stopped" : reason)),
    });
    client.ask(words, (reply) => {
      client.close();
      if (reply instanceof ReplyError) reject(new Error(reply.message.replace(/^ERR /, "")));
      else resolve(String(reply));
    });
  });
}
