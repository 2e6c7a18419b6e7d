// Where the supervisor of a cluster can be told something: a unix socket in a directory that only its user can enter, named after the
// cluster's first port, which no other cluster has at the same time. It speaks RESP, as the nodes do.
// Windows has named pipes instead, which are in no directory: there an empty file takes the socket's place in the listing.
import { absolute, listDirectory, problemOf, remove, replaceFile, userDirectory } from "../../io/disk.ts";
import { digest } from "../../io/hash.ts";
import { reasonOf } from "../../io/reason.ts";
import { connectAt, isServed, listenAt, type Connection, type Listener } from "../../io/sockets.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { ReplyError } from "../../resp/errors.ts";
import { ReplyReader, type ReplyValue } from "../../resp/reply-reader.ts";
import { listenOnPath } from "../../server/client/listen.ts";

const CONNECT_TIMEOUT_MS = 2000;
const ENDING = ".sock";
const ONLY_USER = 0o600;

const encoder = new TextEncoder();

const pathOf = (port: number): string => absolute(`${port}${ENDING}`, userDirectory());

const IS_WINDOWS = process.platform === "win32";

/** The path of the unix socket, or the name of the pipe. By default only the user who created a pipe can write to it. */
const addressOf = (port: number): string =>
  IS_WINDOWS ? `\\\\.\\pipe\\slotmesh-${digest("sha1", pathOf(port))}` : pathOf(port);

async function openListener(port: number): Promise<Listener> {
  const path = pathOf(port);
  if (!IS_WINDOWS) return await listenOnPath(path, path, ONLY_USER);
  replaceFile(path, "", false);
  const pipe = await listenAt(addressOf(port), path);
  return {
    ...pipe,
    stop() {
      pipe.stop();
      problemOf(() => remove(path)); // a file that stays is ignored, because its pipe is gone
    },
  };
}

/**
 * @param port the cluster's first
 * @param carryOut does what the words ask for and tells of it in a line. Rejects with an Error that says why it cannot
 * Rejects with StartError or DiskError when there can be no such socket.
 */
export async function listenForControl(
  port: number,
  carryOut: (words: readonly string[]) => Promise<string>,
): Promise<Listener> {
  const listener = await openListener(port);
  const serve = async (connection: Connection, request: ReplyValue): Promise<void> => {
    const words = Array.isArray(request) ? request.map(String) : [String(request)];
    const line = await carryOut(words).then(
      (text) => `+${text}`,
      (error: unknown) => `-ERR ${reasonOf(error).replace(/^ERR /, "")}`, // a node may have refused it
    );
    connection.send(encoder.encode(`${line.replaceAll(/\s+/g, " ")}\r\n`));
  };
  listener.serve((connection) => {
    const reader = new ReplyReader(); // a request is an array of bulks, as a reply can be
    return {
      received: (chunk) => {
        const wrong = reader.read(chunk, (request) => void serve(connection, request));
        if (wrong !== undefined) connection.close();
      },
      closed: () => {},
    };
  });
  return listener;
}

/** First ports of the clusters of this user that run on this machine. */
export async function controlledPorts(): Promise<readonly number[]> {
  const names = listDirectory(userDirectory()).filter((name) => name.endsWith(ENDING));
  const ports = names.map((name) => Number(name.slice(0, -ENDING.length)));
  const areServed = await Promise.all(ports.map((port) => isServed(addressOf(port))));
  return ports.filter((_, i) => areServed[i]);
}

/** Asks a supervisor. Rejects with an Error that says why it did not do it. */
export async function askSupervisor(port: number, words: readonly string[]): Promise<string> {
  const connection = await connectAt(addressOf(port), CONNECT_TIMEOUT_MS);
  const reader = new ReplyReader();
  try {
    return await new Promise((resolve, reject) => {
      connection.user = {
        received: (chunk) => {
          const wrong = reader.read(chunk, (reply) => {
            if (reply instanceof ReplyError) reject(new Error(reply.message.replace(/^ERR /, "")));
            else resolve(String(reply));
          });
          if (wrong !== undefined) reject(wrong);
        },
        closed: () => reject(new Error("the cluster has ended")),
      };
      connection.send(encodeRequest(words));
    });
  } finally {
    connection.close();
  }
}
