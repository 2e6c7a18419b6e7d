// Tests pipelines of large values on real sockets: partial writes, values that change while they are being sent,
// and peers that close midway.
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import type { Runtime } from "../../support/install/runtimes.ts";
import { freePort } from "../../support/ports.ts";
import { variants } from "../../support/repetitions.ts";
import { encodeRequest } from "../../support/resp.ts";
import { type Flags, startSlotmesh } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa } from "../../support/tls.ts";

const scope = fileScope();
const SETUPS: [Runtime, string, Flags][] = [
  ["bun", "always", {}],
  ["bun", "never", {}],
  ["node", "never", {}],
  ["deno", "never", {}],
  ["bun", "always", { appendonly: "yes", appendfsync: "always" }],
  ["bun", "always", { appendonly: "yes", appendfsync: "everysec" }],
];
/** Together, the values exceed what the kernel buffers for a loopback connection. */
const LENGTHS = [32_768, 65_536, 3_000_000, 10, 1_048_576, 40_000, 5_000_000, 300_000, 2_000_000, 70_000];
const VALUES = LENGTHS.map((length, i) => Buffer.alloc(length, `<${i}>`));
const GETS = VALUES.map((_, i) => `GET k${i}\r\n`).join("");

async function start(runtime: Runtime, poller: string, more: Flags) {
  const dir = tempDir(scope);
  const { flags, pem } = new TestCa(dir).issue();
  const [path, tlsPort] = [join(dir, "s.sock"), await freePort()];
  const server = await startSlotmesh(
    scope,
    { ...flags, ...more, "tls-port": tlsPort, unixsocket: path, "cluster-enabled": "no" },
    { runtime, env: { SLOTMESH_POLLER: poller } },
  );
  return {
    TCP: () => server.connect(),
    "a Unix socket": () => server.connect({ path }),
    TLS: () => Client.open(tlsPort, { tls: pem }),
  };
}

async function expectValues(client: Client): Promise<void> {
  for (const value of VALUES) {
    const expected = Buffer.concat([Buffer.from(`$${value.length}\r\n`), value, Buffer.from("\r\n")]);
    expect(expected.equals((await client.read()).raw)).toBe(true);
  }
}

describe.each(variants(SETUPS, 0, 1, 2))(
  "under %s with SLOTMESH_POLLER=%s and %j",
  (runtime, poller, flags) => {
    let started: ReturnType<typeof start> | undefined;

    describe.each(["TCP", "a Unix socket", "TLS"] as const)("over %s", (transport) => {
      /** Returns a client that has requested all values and reads nothing, after its requests have run. */
      async function stallReader() {
        const connect = await (started ??= start(runtime, poller, flags));
        const [reader, other] = [await connect[transport](), await connect.TCP()];
        scope.defer(() => reader.close());
        await reader.must("FLUSHALL");
        await reader.mustAll(VALUES.map((value, i) => ["SET", `k${i}`, value]));
        reader.pause();
        reader.write(`${GETS}SET done 1\r\n`);
        await eventually(async () => (await other.ask("EXISTS", "done")) === 1);
        return { reader, other };
      }

      test("a late reader that has half-closed gets the values as they were, and then EOF", async () => {
        const { reader, other } = await stallReader();
        if (transport !== "TLS") reader.finish();
        await other.must("SETRANGE", "k6", 4_000_000, "changed");
        await other.must("APPEND", "k7", VALUES[2]!);
        await other.must("SET", "k8", Buffer.alloc(LENGTHS[8]!));
        await other.must("DEL", "k4", "k9");
        await other.must("SET", "filler", Buffer.alloc(LENGTHS[4]!));
        if (transport === "TLS") reader.write(encodeRequest(["QUIT"]));
        reader.resume();
        await expectValues(reader);
        expect(String((await reader.read()).raw)).toBe("+OK\r\n");
        await reader.untilClosed();
      });

      test("a reader that closes midway disturbs no other reader of its values", async () => {
        const { reader, other } = await stallReader();
        other.write(GETS);
        reader.close();
        await expectValues(other);
        await eventually(async () => !/ omem=[1-9]/.test(await other.text("CLIENT", "LIST")));
      });
    });
  },
);
