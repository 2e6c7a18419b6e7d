// Listeners and clients for the TLS scenarios. The scenarios run under Bun, Deno and Node, so they do not use
// bun:test.
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { existsSync, mkdtempSync, readdirSync, readFileSync, readlinkSync, rmSync } from "node:fs";
import net from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import tls from "node:tls";
import {
  connect,
  type Connection,
  type ConnectionHandler,
  listen,
  openSockets,
} from "../../../../src/io/sockets.ts";
import type { HandshakeFailure, TlsListenOptions } from "../../../../src/io/tls/acceptor.ts";
import { TlsContext } from "../../../../src/io/tls/context.ts";
import type { TlsSettings } from "../../../../src/io/tls/settings.ts";
import { TestCa } from "../../../support/tls.ts";

export const HOST = "127.0.0.1";
export const TIMEOUT_MS = 20_000;

export type Scenarios = Readonly<Record<string, (fixture: Fixture) => void | Promise<void>>>;

export async function until<T>(condition: () => T | false | undefined): Promise<T> {
  for (const endAtMs = performance.now() + TIMEOUT_MS; ; await sleep(2)) {
    const value = condition();
    if (value) return value;
    assert.ok(performance.now() < endAtMs, `timed out waiting for ${String(condition)}`);
  }
}

/** Returns the TCP sockets that the kernel has open for this process. Always empty without /proc. */
export function kernelSockets(): string[] {
  if (!existsSync("/proc/self/fd")) return [];
  const targets = readdirSync("/proc/self/fd").map((fd) => {
    try {
      return readlinkSync(`/proc/self/fd/${fd}`);
    } catch {
      return ""; // the descriptor of the listing itself
    }
  });
  const unixSockets = readFileSync("/proc/net/unix", "latin1"); // the runtimes open some for their own use
  return targets.filter(
    (target) => target.startsWith("socket:") && !unixSockets.includes(target.replaceAll(/\D/g, "")),
  );
}

/** One end of a connection, which records its input. */
export class End implements ConnectionHandler {
  readonly chunks: Uint8Array[] = [];
  byteCount = 0;
  isClosed = false;
  ended?: () => void;

  constructor(readonly connection: Connection) {}

  received(chunk: Uint8Array): void {
    this.chunks.push(chunk);
    this.byteCount += chunk.length;
  }

  closed(): void {
    this.isClosed = true;
  }
}

/** Sends data in both directions, and waits for it to arrive. */
export async function exchange(...ends: [End, End]): Promise<void> {
  const expected = ends.map((end) => end.byteCount + 4);
  for (const end of ends) end.connection.send(Buffer.from("ping"));
  await until(() => ends.every((end, i) => end.byteCount === expected[i]));
}

export class Fixture {
  readonly directory = mkdtempSync(join(tmpdir(), "slotmesh-test-"));
  readonly ca = new TestCa(this.directory);
  readonly server = this.ca.issue("server");
  readonly client = this.ca.issue("client");
  readonly context = new TlsContext(this.server.files);
  readonly pending = { count: 0 };
  readonly accepted: End[] = [];
  readonly failures: HandshakeFailure[] = [];
  readonly cleanups: (() => unknown)[] = [];
  port = 0;

  /** Runs a scenario, and checks that it leaves no socket open. */
  static async run(scenario: Scenarios[string]): Promise<void> {
    const [count, sockets] = [openSockets.count, new Set(kernelSockets())];
    const fixture = new Fixture();
    try {
      await scenario(fixture);
    } finally {
      for (const cleanup of fixture.cleanups) cleanup();
      rmSync(fixture.directory, { recursive: true });
    }
    assert.equal(fixture.pending.count, 0);
    await until(() => openSockets.count <= count && kernelSockets().every((each) => sockets.has(each)));
  }

  async listen(options: Partial<TlsListenOptions> = {}): Promise<void> {
    const { context, pending } = this;
    const listener = await listen(HOST, 0, {
      tls: {
        context,
        pending,
        clientAuth: () => "yes",
        failed: (failure) => this.failures.push(failure),
        ...options,
      },
    });
    this.cleanups.push(() => listener.stop());
    this.port = listener.port;
    listener.serve((connection) => {
      this.accepted.push(this.#endOf(connection));
      return this.accepted.at(-1);
    });
  }

  async connect(
    settings: TlsSettings = this.client.files,
    name?: string,
    timeoutMs = TIMEOUT_MS,
  ): Promise<End> {
    const connection = await connect(HOST, this.port, timeoutMs, new TlsContext(settings), name);
    return (connection.handler = this.#endOf(connection));
  }

  async pair(settings?: TlsSettings, name?: string): Promise<[client: End, server: End]> {
    return [await this.connect(settings, name), await until(() => this.accepted.shift())];
  }

  plainSocket(): net.Socket {
    return this.own(net.connect(this.port, HOST));
  }

  /** Connects with node:tls, which also accepts certificates that a TlsContext refuses to load. */
  tlsSocket(options: tls.ConnectionOptions): tls.TLSSocket {
    return this.own(tls.connect({ ...options, host: HOST, port: this.port, ca: this.ca.pem.cert }));
  }

  async expectFailure(kind: HandshakeFailure["kind"]): Promise<void> {
    const failure = await until(() => this.failures.shift());
    assert.deepEqual(
      [failure.kind, failure.remoteAddress, this.accepted.length],
      [kind, HOST, 0],
      failure.reason,
    );
  }

  /** Makes another server the target of `connect`. */
  async target(server: net.Server): Promise<void> {
    await new Promise<void>((resolve) => server.listen(0, HOST, resolve));
    this.cleanups.push(() => server.close());
    this.port = (server.address() as net.AddressInfo).port;
  }

  own<S extends net.Socket>(socket: S): S {
    this.cleanups.push(() => socket.destroy());
    return socket.on("error", () => {}).resume();
  }

  #endOf(connection: Connection): End {
    this.cleanups.push(() => connection.abort());
    return new End(connection);
  }
}
