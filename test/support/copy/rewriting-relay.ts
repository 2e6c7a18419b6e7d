// A relay in front of a real server that replaces some replies, to imitate a server with other formats.
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import type { Target } from "../../../src/client/resp-client.ts";
import type { Scope } from "../cleanup.ts";
import { encodeRequest, plain, type Reply, ReplyReader } from "../resp.ts";

/**
 * Returns the bytes to send in place of the reply, or undefined to pass the reply on. Later replies wait for it.
 * @param words the request
 */
export type Rewrite = (
  words: readonly string[],
  reply: Reply,
) => Promise<Uint8Array | string | undefined> | Uint8Array | string | undefined;

export const bulk = (bytes: Uint8Array): Buffer => encodeRequest([bytes]).subarray("*1\r\n".length);

/** The server receives PING in place of a request for a full sync, so `rewrite` must supply the snapshot. */
export async function startRelay(scope: Scope, port: number, rewrite: Rewrite): Promise<Target> {
  const sockets = new Set<Socket>();
  const relay = createServer({ noDelay: true }, (client) => {
    const server = connect({ port, host: "127.0.0.1", noDelay: true });
    const [requests, replies] = [new ReplyReader(), new ReplyReader()];
    const unanswered: string[][] = [];
    let sent = Promise.resolve();
    for (const socket of [client, server]) {
      sockets.add(socket);
      socket.on("error", () => {}); // a "close" event always follows an error
      socket.on("close", () => [client, server].forEach((each) => each.destroy()));
    }
    client.on("data", (chunk: Buffer) => {
      requests.feed(chunk);
      for (let request; (request = requests.next());) {
        const words = (plain(request.value) as readonly unknown[]).map(String);
        unanswered.push(words);
        server.write(words.join(" ") === "PSYNC ? -1" ? encodeRequest(["PING"]) : request.raw);
      }
    });
    const pass = async (words: readonly string[], reply: Reply): Promise<void> =>
      void client.write((await rewrite(words, reply)) ?? reply.raw);
    server.on("data", (chunk: Buffer) => {
      replies.feed(chunk);
      for (let reply; (reply = replies.next());)
        sent = sent.then(pass.bind(null, reply.value.kind === "push" ? [] : unanswered.shift()!, reply));
    });
  });
  await new Promise<void>((resolve) => relay.listen(0, "127.0.0.1", resolve));
  scope.defer(() => {
    for (const socket of sockets) socket.destroy();
    relay.close();
  });
  return { host: "127.0.0.1", port: (relay.address() as AddressInfo).port };
}
