// Builds the Dockerfile and runs the image. test/soak/deploy/ covers process 1, limits and the Compose file.
import { beforeAll, describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { Buildah } from "../../support/platforms/buildah.ts";
import { canInstallPrograms, runStep, SET_UP_TIMEOUT_MS } from "../../support/platforms/programs.ts";
import { freePort } from "../../support/ports.ts";
import { type Child, spawn } from "../../support/process.ts";

const scope = fileScope();

describe.skipIf(!canInstallPrograms)("the Dockerfile", () => {
  let buildah: Buildah;
  let container: string;

  beforeAll(async () => {
    buildah = await Buildah.create(scope);
    container = await buildah.build("slotmesh");
  }, SET_UP_TIMEOUT_MS);

  const inContainer = (...command: string[]): Promise<string> =>
    buildah.output("run", container, "--", ...command);

  test("the image prints its help, and has its user, tools and notices", async () => {
    expect(await runStep(await buildah.entryPoint(container))).toContain("slotmesh help <command>");
    expect(await inContainer("id")).toStartWith("uid=10001(slotmesh) gid=10001(slotmesh)");
    expect(await inContainer("curl", "--version")).toStartWith("curl ");
    expect(await inContainer("ls", "/usr/share/doc/slotmesh")).toBe("LICENSE\nTHIRD-PARTY-NOTICES.txt");
  });

  test("a server keeps its data in the volume across a restart", async () => {
    const port = String(await freePort());
    const command = await buildah.entryPoint(container, "server", "--bind", "127.0.0.1", "--port", port);
    const redisCli = (...args: string[]): Promise<string> => inContainer("redis-cli", "-p", port, ...args);
    const start = async (): Promise<Child> => {
      const server = spawn(scope, command);
      await server.waitForOutput("Ready to accept connections");
      return server;
    };
    const shutDown = async (server: Child): Promise<void> => {
      await redisCli("SHUTDOWN");
      expect(await server.exited).toMatchObject({ code: 0 });
    };

    const first = await start();
    expect(await redisCli("EVAL", "return redis.call('set', KEYS[1], 6 * 7)", "1", "key")).toBe("OK");
    await shutDown(first);
    expect(await inContainer("stat", "--format=%u", "/data/dump.rdb")).toBe("10001");
    const second = await start();
    expect(await redisCli("GET", "key")).toBe("42");
    await shutDown(second);
  });
});
