// A program written against the library of e0e89448: what that release added. It prints "done" if every assertion holds.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { startCluster, startSentinels, startServer } from "slotmesh";
import { request } from "./request.mjs";

/** The first of two free ports. */
const port = Number(process.argv[2]);
const LIBRARY = String.raw`"#!lua name=l\nredis.register_function('f', function() return 1 end)"`;
const users = { default: "off", app: "on >secret ~app:* +@all" };
const timeoutMs = 60_000;

// A server's URL, a restart that keeps data, expiring fields, and the clock of the next server.
{
  const server = await startServer({
    port: String(port),
    dir: null,
    timeoutMs: Infinity,
    config: { hz: undefined },
  });
  assert.equal(server.url, `redis://127.0.0.1:${port}`);
  await request(server, "HSET hash kept 1 expiring 2", "HEXPIRE hash 3600 FIELDS 1 expiring");
  const { restart, clock, stop } = server;
  await restart({ keepData: true });
  assert.deepEqual(await request(server, "HLEN hash"), [":2"]);
  await clock.advance(7_200_000);
  assert.deepEqual(await request(server, "HKEYS hash"), ["*1", "kept"]);
  await restart({ keepData: false }); // the default of this release
  assert.deepEqual(await request(server, "DBSIZE"), [":0"]);
  await stop();
  const next = await startServer({ dir: "next" });
  assert.deepEqual(await request(next, `SET key 1 PXAT ${Date.now() + 3_600_000}`, "EXISTS key"), [
    "+OK",
    ":1",
  ]);
  await next.stop();
}

// A cluster with TLS and users, a reset that undoes a test's setup, and the dashboard.
{
  const cluster = await startCluster({
    masters: 1,
    port,
    tls: true,
    users,
    timeoutMs,
    config: { "tls-auth-clients": true },
  });
  assert.deepEqual(cluster.urls, [`rediss://127.0.0.1:${port}`, `rediss://127.0.0.1:${port + 1}`]);
  for (const name of ["ca", "cert", "key"])
    assert.equal(readFileSync(cluster.tlsFiles[name], "utf8"), cluster.tls[name]);
  const ask = async (...commands) =>
    (await request({ ...cluster.nodes[0], tls: cluster.tls }, "AUTH app secret", ...commands)).slice(1);
  assert.match((await ask("GET other"))[0], /^-NOPERM/);
  const setup = await ask(
    "SET app:key 1",
    `FUNCTION LOAD ${LIBRARY}`,
    "CONFIG SET hz 20",
    "ACL SETUSER added",
  );
  assert.deepEqual(setup, ["+OK", "l", "+OK", "+OK"]);
  const { reset } = cluster;
  assert.equal(reset.length, 0);
  await reset(() => {}); // Vitest passes a function to a hook
  const state = await ask("DBSIZE", "FUNCTION LIST", "CONFIG GET hz", "ACL GETUSER added", "ACL LOG");
  assert.deepEqual(state, [":0", "*0", "*2", "hz", "10", "$-1", "*0"]);
  const url = await cluster.dashboard();
  assert.equal(await cluster.dashboard(), url);
  assert.match(await (await fetch(url)).text(), /<html/);
  await cluster.stop();
}

// Sentinels with TLS and users.
{
  const set = await startSentinels({
    sentinels: 1,
    replicas: 0,
    tls: true,
    users,
    downAfterMs: 30_000,
    timeoutMs,
  });
  const { tls, masters, sentinels } = set;
  assert.deepEqual(await request({ ...sentinels[0], tls }, "AUTH app secret", "PING"), ["+OK", "+PONG"]);
  assert.deepEqual(await request({ ...masters[0], tls }, "AUTH app secret", "ACL WHOAMI"), ["+OK", "app"]);
  await set.stop();
}

console.log("done");
