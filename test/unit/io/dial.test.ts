// Connections to host names. The resolver is replaced, so no test asks a DNS server.
import { afterEach, expect, spyOn, test } from "bun:test";
import dns from "node:dns";
import { codeOf } from "../../../src/io/reason.ts";
import { connect, listen } from "../../../src/io/sockets.ts";
import { Dial } from "../../../src/io/transport/dial.ts";
import type { RawSocket, SocketEvents } from "../../../src/io/transport/transport.ts";
import { fileScope } from "../../support/cleanup.ts";
import { freePort } from "../../support/ports.ts";

const scope = fileScope();
const NAME = "master.test";
let restore: (() => void) | undefined;
afterEach(() => restore?.());

function pointNameAt(...addresses: string[]): void {
  const spy = spyOn(dns.promises, "lookup").mockResolvedValue(
    addresses.map((address) => ({ address })) as never,
  );
  restore = () => spy.mockRestore();
}

test.if(process.platform === "linux")("each connection uses the current addresses of a name", async () => {
  const port = await freePort();
  for (const ip of ["127.0.0.2", "127.0.0.3"]) {
    const listener = await listen(ip, port);
    scope.defer(() => listener.stop());
    pointNameAt("127.0.0.4", ip);
    const connection = await connect(NAME, port, 30_000);
    scope.defer(() => connection.close());
    expect(connection.remoteAddress).toBe(ip);
  }
  pointNameAt("127.0.0.4", "127.0.0.5");
  expect(await connect(NAME, port, 30_000).catch(codeOf)).toBe("ECONNREFUSED");
});

test("a silent address does not block the next one, and is closed if it answers later", async () => {
  pointNameAt("silent", "working", "unused");
  const log: string[] = [];
  const answers = new Map<string, () => void>();
  const events = { open: (socket) => void log.push(`open ${socket.data}`) } as SocketEvents<string>;
  await new Dial(NAME, undefined, events, (ip, own) => {
    const socket = { data: ip, terminate: (): void => void log.push(`close ${ip}`) } as RawSocket<string>;
    const ended = new Promise<void>((resolve) => answers.set(ip, () => resolve(own.open(socket))));
    if (ip === "working") answers.get(ip)!();
    return { ended, abandon() {} };
  }).ended;
  answers.get("silent")!();
  expect(log).toEqual(["open working", "close silent"]);
  expect(answers.has("unused")).toBe(false);
});

test("an attempt that is abandoned during the lookup opens no socket", async () => {
  pointNameAt("127.0.0.1");
  const dial = new Dial(NAME, undefined, {} as SocketEvents<string>, () => expect.unreachable());
  dial.abandon();
  await expect(dial.ended).rejects.toThrow("aborted");
});
