// One host with 10 GiB behind its proxy port. The test needs a machine with 20 GiB of memory and 25 GiB of disk.
import { expect, test } from "bun:test";
import { totalmem } from "node:os";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { freePortRun } from "../../support/ports.ts";
import { type Child, spawn } from "../../support/process.ts";
import { pickSeed, Random } from "../../support/random.ts";
import { MAIN } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const GIB = 2 ** 30;
const VALUE_BYTES = 16_000;
const BATCH = 256;
const KEYS = Math.ceil((10 * GIB) / VALUE_BYTES / BATCH) * BATCH;
const TIMEOUT_MS = 1_800_000;

const scope = fileScope();
/** Each value is another window of this buffer, so that no two are equal and none can be compressed. */
const noise = new Random(pickSeed()).bytes(KEYS + VALUE_BYTES);
const valueOf = (n: number): Buffer => noise.subarray(n, n + VALUE_BYTES);
const batchAt = (first: number): number[] => Array.from({ length: BATCH }, (_, i) => first + i);

test.skipIf(totalmem() < 20 * GIB)(
  "one host holds 10 GiB behind its proxy port, and has it all after a restart",
  async () => {
    const proxyPort = await freePortRun(17);
    const args = `--port ${proxyPort + 1} --proxy-port ${proxyPort} --memory 16gb --dir ${tempDir(scope)}`;
    const start = async (): Promise<[Child, Client]> => {
      const child = spawn(scope, [process.execPath, MAIN, "host", ...args.split(" ")]);
      await child.waitForOutput("The host is ready", TIMEOUT_MS);
      return [child, await Client.open(proxyPort)];
    };
    const [host, writer] = await start();
    for (let first = 0; first < KEYS; first += BATCH)
      await writer.mustAll(batchAt(first).map((n) => ["SET", `key:${n}`, valueOf(n)]));
    writer.close();
    host.kill("SIGTERM");
    expect((await host.exited).code).toBe(0);

    const [, reader] = await start();
    expect(await reader.must("DBSIZE")).toBe(KEYS);
    for (let first = 0; first < KEYS; first += BATCH) {
      const replies = await reader.mustAll(batchAt(first).map((n) => ["GET", `key:${n}`]));
      const wrong = replies.findIndex(
        ({ raw }, i) => !raw.subarray(-2 - VALUE_BYTES, -2).equals(valueOf(first + i)),
      );
      expect(wrong, `the batch at ${first}`).toBe(-1);
    }
    reader.close();
  },
  TIMEOUT_MS,
);
