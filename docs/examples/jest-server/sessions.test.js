const { Redis } = require("ioredis");
const { startServer } = require("slotmesh");
const { logIn, userOf } = require("./sessions.js");

const MINUTE_MS = 60_000;
let server;
let redis;

beforeAll(async () => {
  server = await startServer();
  redis = new Redis(server.url);
});
afterEach(async () => {
  await server.clock.reset();
  await server.reset();
});
afterAll(async () => {
  redis.disconnect();
  await server.stop();
});

test("a login stores a session", async () => {
  const token = await logIn(redis, "ann");
  expect(await server.command("GET", `session:${token}`)).toBe("ann");
});

test("only an idle session expires", async () => {
  const [active, idle] = [await logIn(redis, "ann"), await logIn(redis, "bob")];
  await server.clock.advance(20 * MINUTE_MS);
  expect(await userOf(redis, active)).toBe("ann");
  await server.clock.advance(20 * MINUTE_MS);
  expect(await userOf(redis, active)).toBe("ann");
  expect(await userOf(redis, idle)).toBe(null);
});

test("a login fails when the server is out of memory", async () => {
  server.failOn({ command: "set", error: "OOM command not allowed when used memory > 'maxmemory'." });
  await expect(logIn(redis, "ann")).rejects.toThrow("OOM");
});

test("each test starts without sessions and faults", async () => {
  await logIn(redis, "ann");
  expect(await server.command("DBSIZE")).toBe(1);
});
