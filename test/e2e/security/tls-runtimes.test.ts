// The TLS layer on every runtime, and against redis-server and redis-cli.
import { expect, test } from "bun:test";
import { CommandLink, withLink } from "../../../src/client/command-link.ts";
import { TlsContext } from "../../../src/io/tls/context.ts";
import type { TlsSettings } from "../../../src/io/tls/settings.ts";
import { fileScope } from "../../support/cleanup.ts";
import { freePort } from "../../support/ports.ts";
import { run } from "../../support/process.ts";
import { commandOf, RUNTIMES } from "../../support/install/runtimes.ts";
import { variants } from "../../support/repetitions.ts";
import { ROOT, startRedis } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa } from "../../support/tls.ts";
import { Fixture, HOST, TIMEOUT_MS, until } from "../../unit/io/tls/fixture.ts";

const scope = fileScope();

// test/unit/io/tls runs the same scenarios under Bun.
test.each(variants(RUNTIMES, 1, 2))(
  "under %s: the TLS scenarios pass, and the process exits",
  async (runtime) => {
    const { outputs } = await Bun.build({
      entrypoints: [`${ROOT}test/unit/io/tls/run-scenarios.ts`],
      outdir: tempDir(scope),
      naming: "scenarios.mjs",
      target: "node",
    });
    const { code, output } = await run(commandOf(runtime, outputs[0]!.path));
    expect([code, output]).toEqual([0, "done\n"]);
  },
);

test("CommandLink connects to redis-server, and reports a rejected certificate", async () => {
  const { flags, files } = new TestCa(tempDir(scope)).issue();
  const other = new TestCa(tempDir(scope), { commonName: "other" }).issue().files;
  const { caCertFile } = files;
  const port = await freePort();
  await startRedis(scope, { ...flags, "tls-port": port });
  const ping = (settings: TlsSettings): Promise<string> =>
    withLink(CommandLink.open({ host: HOST, port, tls: new TlsContext(settings) }, TIMEOUT_MS), (link) =>
      link.text("PING"),
    ).catch(String);
  for (const protocols of ["TLSv1.2", "TLSv1.3"]) {
    expect(await ping({ ...files, protocols })).toBe("PONG");
    expect(await ping({ ...other, caCertFile, protocols })).toContain("rejected our certificate");
    expect(await ping({ caCertFile, protocols })).toContain("certificate");
  }
});

test("redis-cli connects to a TLS listener", () =>
  Fixture.run(async (f) => {
    await f.listen();
    const cli = run(["redis-cli", ...f.client.cliArgs, "-p", String(f.port), "PING"]);
    const server = await until(() => f.accepted.find((end) => end.byteCount > 0));
    server.connection.send(Buffer.from("+PONG\r\n"));
    expect((await cli).output).toBe("PONG\n");
  }));
