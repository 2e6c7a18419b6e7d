// Compares with redis-server which replication offset WAIT waits for. Redis uses the offset after the connection's last
// write. slotmesh uses the offset after its previous command, so that WAIT also covers what the client has read.
// Later writes by other clients count in neither. The replica is stopped with SIGSTOP, so its acknowledged offset stays fixed.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { attachReplica, untilCaughtUp } from "../../support/replication/replication.ts";
import { plain } from "../../support/resp.ts";
import { type Server, startRedis, startSubject } from "../../support/servers.ts";

const scope = fileScope();
const WAIT = ["WAIT", 1, 30] as const;

/** Runs the scenario on one master and returns its replies in order. */
async function collectReplies(master: Server): Promise<unknown[]> {
  const replica = await startRedis(scope);
  const replicaClient = await attachReplica(replica, master);
  const [first, writer, reader, popper] = (await Promise.all(
    Array.from({ length: 4 }, () => master.connect()),
  )) as [Client, Client, Client, Client];
  const all: unknown[] = [];
  const note = async (client: Client, ...requests: (readonly (string | number)[])[]): Promise<void> => {
    all.push((await client.pipeline(requests)).map(({ value }) => plain(value)));
  };
  /** WAIT's reply after a command that was no write, while the replica lacks another client's write. */
  const afterRead = master.name === "redis-server" ? 1 : 0;
  const popped = popper.ask("BLPOP", "l", 0);
  await first.ok("SET", "k", "v");
  await untilCaughtUp(first, replicaClient);
  expect(await first.ask("WAIT", 1, 30_000)).toBe(1);
  await first.ok("SET", "k", "v");
  expect(await first.ask("WAIT", 1, 30_000)).toBe(1);
  await reader.ok("SET", "k", "v");
  // WAIT inside EXEC uses the offset at MULTI, so MULTI comes before the last acknowledgement.
  const queuer = await master.connect();
  await queuer.ok("MULTI");
  await untilCaughtUp(first, replicaClient);
  expect(await reader.ask("WAIT", 1, 30_000)).toBe(1);
  process.kill(replica.child.pid, "SIGSTOP");
  try {
    await writer.ok("SET", "other", "1");
    await note(first, WAIT);
    expect(await first.ask(...WAIT)).toBe(afterRead);
    await note(reader, WAIT);
    await note(reader, ["GET", "other"]);
    expect(await reader.ask(...WAIT)).toBe(afterRead);
    await note(await master.connect(), WAIT, ["SET", "mine", "1"], WAIT);
    await note(await master.connect(), WAIT);
    await note(await master.connect(), ["INCR", "n"], WAIT, ["WAIT", 0, 0], ["WAIT", -1, 30]);
    await note(
      await master.connect(),
      ["WAIT", "9223372036854775807", 1],
      ["WAIT", "9223372036854775808", 1],
    );
    await note(queuer, WAIT, ["EXEC"]);
    expect(await queuer.ask(...WAIT)).toBe(afterRead);
    await note(reader, ["MULTI"], WAIT);
    expect(await reader.ask("EXEC")).toEqual([afterRead]);
    await note(await master.connect(), ["SET", "a", "b"], ["MULTI"], ["SET", "b", "c"], WAIT, ["EXEC"], WAIT);
    await note(writer, ["RPUSH", "l", "x"]);
    all.push(await popped);
    // slotmesh counts the pop that serves a blocked client as a write by that
    // client.
    if (master.name !== "redis-server") expect(await popper.ask(...WAIT)).toBe(0);
  } finally {
    process.kill(replica.child.pid, "SIGCONT");
  }
  return all;
}

test("WAIT waits only for writes up to the connection's previous command", async () => {
  const [theirs, ours] = await Promise.all([
    startRedis(scope, { "repl-diskless-sync-delay": 0, "repl-ping-replica-period": 3600 }),
    startSubject(scope, { "cluster-enabled": "no", "repl-ping-replica-period": 3600 }),
  ]);
  const expected = await collectReplies(theirs);
  expect(expected[0]).toEqual([1]);
  expect(await collectReplies(ours)).toEqual(expected);
}, 60_000);
