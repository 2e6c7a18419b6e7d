// Tests an embedded server under the mock timers of Node's test runner, which also replace the exports of
// `node:timers`:
//   node --no-warnings test/support/embed/mock-timers.mjs
import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { mock } from "node:test";
import { ask } from "./first-reply.mjs";

const startedAtSec = Math.floor(Date.now() / 1000);
mock.timers.enable({ apis: ["Date"] });
const { startServer } = createRequire(import.meta.url)("../../../dist/index.cjs");
mock.timers.reset();
mock.timers.enable();

const server = await startServer();
assert.equal(await ask(server, "BLPOP list 0.01"), "*-1\r\n");
await ask(server, `SET key value EXAT ${startedAtSec + 3600}`);
assert(Number((await ask(server, "TTL key")).slice(1)) <= 3600);
const { url, token } = await server.rest();
mock.timers.runAll();
assert.match(
  await ask({ port: Number(new URL(url).port) }, `GET /ping?_token=${token} HTTP/1.1\r\n`),
  /^HTTP\/1.1 200/,
);
await server.stop();
