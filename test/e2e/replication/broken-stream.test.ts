// Tests a replica whose link breaks inside a command or a transaction, with and without the poller. The replica
// must resume after the last complete unit, and its backlog must equal the master's stream.
import { expect, test } from "bun:test";
import { connect, type Socket } from "node:net";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { parseInfo } from "../../support/info.ts";
import { startFakeMaster } from "../../support/replication/fakemaster.ts";
import { replicationInfo } from "../../support/replication/replication.ts";
import { type Argument, encodeRequest } from "../../support/resp.ts";
import { startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();
const ID = "7".repeat(40);
const EMPTY_RDB = `REDIS0010\xff${"\0".repeat(8)}`;
const VALUE = "0123456789".repeat(70_000);

const encode = (...requests: readonly Argument[][]): Buffer => Buffer.concat(requests.map(encodeRequest));
const PING = encode(["PING"]);
/** Longer than one read, so that the replica reads several times in a row. */
const INCREMENTS = encode(...Array.from({ length: 3000 }, () => ["INCR", "count"]));
const LARGE = encode(["APPEND", "large", VALUE]);
const TRANSACTION = Buffer.concat([encode(["MULTI"]), INCREMENTS, LARGE, encode(["EXEC"])]);
/** What arrives after the complete commands of each link. */
const FRAGMENTS = [LARGE.subarray(0, 3), LARGE.subarray(0, 400_000), TRANSACTION.subarray(0, -1)];

test.each(process.platform === "linux" ? ["always", "never"] : ["never"])(
  "SLOTMESH_POLLER=%s: a replica applies and keeps each byte of the stream once",
  async (mode) => {
    const links: Socket[] = [];
    const master = await startFakeMaster(scope, (socket, attempt) => {
      const fullSync = `+FULLRESYNC ${ID} 0\r\n$${EMPTY_RDB.length}\r\n${EMPTY_RDB}`;
      socket.write(attempt === 0 ? fullSync : "+CONTINUE\r\n", "latin1");
      links.push(socket);
    });
    const flags = { "cluster-enabled": "no", "repl-backlog-size": "16mb", "repl-timeout": 3600 };
    const replica = await startSlotmesh(scope, flags, { env: { SLOTMESH_POLLER: mode } });
    const client = await replica.connect();
    await client.ok("REPLICAOF", "127.0.0.1", master.port);

    let stream = Buffer.alloc(0);
    async function send(attempt: number, bytes: Buffer): Promise<void> {
      await eventually(() => links.length > attempt, "the replica has connected");
      links[attempt]!.write(bytes);
      stream = Buffer.concat([stream, bytes]);
      await eventually(async () => {
        const info = await replicationInfo(client);
        return info.get("slave_repl_offset") === String(stream.length);
      }, "the replica has applied the stream");
    }

    const expectedRequests: string[] = [];
    for (const [attempt, fragment] of FRAGMENTS.entries()) {
      await send(attempt, PING); // the poller reads the stream from its second chunk on
      await send(attempt, Buffer.concat([INCREMENTS, LARGE, TRANSACTION]));
      links[attempt]!.end(fragment);
      expectedRequests.push(`PSYNC ${ID} ${stream.length + 1}`);
    }
    await send(FRAGMENTS.length, PING);
    expect(master.psyncRequests.slice(1)).toEqual(expectedRequests);
    expect(await client.text("GET", "count")).toBe(String(6000 * FRAGMENTS.length));
    expect((await client.text("GET", "large")) === VALUE.repeat(2 * FRAGMENTS.length)).toBe(true);

    const inputBytes = Number(
      parseInfo(await client.text("INFO", "stats")).get("total_net_repl_input_bytes"),
    );
    expect(inputBytes).toBeGreaterThan(stream.length);

    const chained = connect(replica.port, "127.0.0.1");
    scope.defer(() => void chained.destroy());
    const chunks: Buffer[] = [];
    chained.on("data", (chunk: Buffer) => chunks.push(chunk));
    chained.write(encode(["PSYNC", ID, 1]));
    const expected = Buffer.concat([Buffer.from("+CONTINUE\r\n"), stream]);
    await eventually(() => Buffer.concat(chunks).length >= expected.length, "the backlog has arrived");
    expect(Buffer.concat(chunks).equals(expected)).toBe(true);
  },
);
