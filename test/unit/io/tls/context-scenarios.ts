// Validation and reloading of TLS settings, and development certificates.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createPrivateKey } from "node:crypto";
import { copyFileSync, mkdtempSync, rmSync, statSync, symlinkSync, truncateSync } from "node:fs";
import { dirname, join } from "node:path";
import { runtimeName } from "../../../../src/io/runtime.ts";
import { createDevCertificates, writeDevCertificates } from "../../../../src/io/tls/dev-certificates.ts";
import type { TlsSettings } from "../../../../src/io/tls/settings.ts";
import { TestCa, validDays } from "../../../support/tls.ts";
import { exchange, type Fixture, type Scenarios } from "./fixture.ts";

/** Expects an error that names the first key of `change`. */
function expectRefusal(f: Fixture, change: TlsSettings, reason: RegExp): void {
  assert.throws(() => f.context.reconfigure({ ...f.server.files, ...change }), {
    key: Object.keys(change)[0],
    reason,
  });
  assert.deepEqual(f.context.settings, f.server.files);
}

export const contextScenarios: Scenarios = {
  "invalid settings are refused by name"(f) {
    const [fifo, huge] = [join(f.directory, "fifo"), f.ca.write("")];
    execFileSync("mkfifo", [fifo], { stdio: "ignore" });
    truncateSync(huge, 2 ** 23);
    const cases: [TlsSettings, RegExp][] = [
      [{ certFile: join(f.directory, "missing") }, /No such file/],
      [{ certFile: fifo }, /Not a regular file/],
      [{ caCertFile: huge }, /too large/],
      [{ certFile: f.ca.write("text") }, /no PEM certificate/],
      [{ certFile: f.ca.write(f.server.pem.cert + f.ca.pem.cert.slice(0, 200)) }, /damaged/],
      [{ certFile: f.ca.issue("old", validDays(-2, -1)).files.certFile }, /expired/],
      [{ certFile: f.ca.issue("new", validDays(1, 2)).files.certFile }, /not valid before/],
      [{ keyFile: f.ca.caCertFile }, /no PEM private key/],
      [{ keyFile: f.client.files.keyFile }, /does not match/],
      [{ clientKeyFile: "", clientCertFile: f.client.files.certFile }, /without its private key/],
      [{ caCertFile: new TestCa(f.directory, validDays(-2, -1)).caCertFile }, /expired/],
      [{ caCertDir: mkdtempSync(join(f.directory, "empty")) }, /no PEM certificate/],
      [{ protocols: "SSLv3" }, /unknown protocol/],
      [{ protocols: "TLSv1.1 TLSv1.3" }, runtimeName === "Bun" ? /consecutive/ : /not supported/],
      [{ ciphers: "NOPE" }, runtimeName === "Deno" ? /not supported/ : /no cipher/],
      [{ ciphersuites: "TLS_NOPE" }, runtimeName === "Node" ? /unknown/ : /not supported/],
      [{ dhParamsFile: f.ca.caCertFile }, runtimeName === "Node" ? /no usable/ : /not supported/],
      [{ sessionCacheSize: 5 }, /not supported/],
    ];
    for (const [change, reason] of cases) expectRefusal(f, change, reason);
    f.context.reconfigure({
      ciphers: "",
      preferServerCiphers: false,
      sessionCaching: true,
      sessionCacheSize: 20_480,
      sessionCacheTimeout: 300,
    });
  },

  async "an encrypted key needs its passphrase"(f) {
    const encrypted = createPrivateKey(f.server.pem.key).export({
      type: "pkcs8",
      format: "pem",
      cipher: "aes-256-cbc",
      passphrase: "secret",
    });
    const keyFile = f.ca.write(String(encrypted));
    expectRefusal(f, { keyFilePass: "", keyFile }, /missing/);
    expectRefusal(f, { keyFilePass: "other", keyFile }, /wrong/);
    f.context.reconfigure({ ...f.server.files, keyFilePass: "secret" });
    f.context.reconfigure({ ...f.server.files, keyFilePass: "secret", keyFile });
    await f.listen();
    await f.pair();
  },

  async "changed files are reloaded, and each outcome is reported once"(f) {
    const poll = (): string[] =>
      Array.from({ length: 15 }).flatMap(() => f.context.reloadIfChanged()?.kind ?? []);
    const servedName = async (): Promise<unknown> => (await f.pair())[0].connection.tls?.peerCommonName;
    const link = (key: "certFile" | "keyFile", to: TlsSettings): void => {
      rmSync(f.server.files[key]);
      symlinkSync(to[key]!, f.server.files[key]);
    };
    await f.listen();
    const old = await f.pair();
    assert.deepEqual(poll(), []);
    const next = f.ca.issue("next").files;
    link("certFile", next);
    assert.equal(f.context.reloadIfChanged(), undefined);
    link("keyFile", next);
    assert.deepEqual([poll(), await servedName()], [["reloaded"], "next"]);
    link("certFile", f.client.files);
    assert.deepEqual([poll(), await servedName()], [["refused"], "next"]);
    copyFileSync(f.client.files.keyFile, next.keyFile);
    assert.deepEqual([poll(), await servedName()], [["reloaded"], "client"]);
    await exchange(...old);
  },

  async "a CA directory, a separate client certificate and expiry times"(f) {
    const [caValidity, validity] = [validDays(-1, 5), validDays(-1, 3)];
    const second = new TestCa(f.directory, { commonName: "second", ...caValidity });
    const { certFile, keyFile } = second.issue("outbound", validity).files;
    const caCertDir = dirname(f.ca.caCertFile);
    f.context.reconfigure({
      ...f.server.files,
      caCertFile: "",
      caCertDir,
      clientCertFile: certFile,
      clientKeyFile: keyFile,
    });
    copyFileSync(second.caCertFile, join(caCertDir, "second.pem"));
    assert.equal(f.context.reloadIfChanged()?.kind, "reloaded");
    const { caAtMs, clientAtMs } = f.context.expiry;
    assert.deepEqual([caAtMs, clientAtMs], [caValidity.validToMs, validity.validToMs]);
    await f.listen();
    assert.equal((await f.pair(f.context.settings))[1].connection.tls?.peerCommonName, "outbound");
  },

  async "development certificates work for every host and role"(f) {
    const { server, client } = writeDevCertificates(await createDevCertificates(["db.example"]), f.directory);
    assert.equal(statSync(client.keyFile).mode & 0o777, 0o600);
    f.context.reconfigure(server);
    await f.listen();
    for (const name of ["localhost", "127.0.0.1", "::1", "db.example"]) await f.pair(client, name);
    await f.pair(server);
  },
};
