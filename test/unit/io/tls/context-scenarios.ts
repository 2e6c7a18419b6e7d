// Validation and reloading of TLS settings, and development certificates.
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { execFileSync } from "node:child_process";
import { createPrivateKey } from "node:crypto";
import {
  copyFileSync,
  mkdtempSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { runtimeName } from "../../../../src/io/runtime.ts";
import { TlsContext } from "../../../../src/io/tls/context.ts";
import { createDevCertificates, writeDevCertificates } from "../../../../src/io/tls/dev-certificates.ts";
import type { TlsSettings } from "../../../../src/io/tls/settings.ts";
import { openssl, opensslCertificate } from "../../../support/system/openssl.ts";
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
      [{ ciphers: "NOPE" }, runtimeName === "Deno" ? /not supported/ : /no cipher/],
      [{ ciphers: "TLS_AES_128_GCM_SHA256" }, /not supported|no TLS 1.2 cipher/],
      [{ ciphers: "HIGH:!TLS_RSA_WITH_AES_128_CBC_SHA" }, /not supported|OpenSSL's name/],
      [{ ciphersuites: "TLS_NOPE" }, runtimeName === "Node" ? /unknown/ : /not supported/],
      [{ keyFile: f.ca.write(f.server.pem.key.slice(0, 99)) }, /damaged/],
      runtimeName === "Node"
        ? [{ dhParamsFile: f.ca.caCertFile }, /no usable/]
        : [{ ciphersuites: "TLS_AES_256_GCM_SHA384" }, /not supported/],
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

  "a key opens with OpenSSL's default encryptions, and another one opens or is named"(f) {
    const encrypt = (options: string): string =>
      f.ca.write(openssl(`${options} -passout pass:sécret`, f.server.pem.key));
    for (const keyFile of ["pkcs8 -topk8 -v2 aes256", "ec -aes128"].map(encrypt)) {
      expectRefusal(f, { keyFilePass: "other", keyFile }, /^the passphrase .* is wrong/);
      assert.ok(new TlsContext({ ...f.server.files, keyFile, keyFilePass: "sécret" }));
    }
    const keyFile = encrypt("pkcs8 -topk8 -v2 aria256");
    if (runtimeName === "Node")
      assert.ok(new TlsContext({ ...f.server.files, keyFile, keyFilePass: "sécret" }));
    else expectRefusal(f, { keyFilePass: "sécret", keyFile }, /does not support the key's encryption/);
  },

  "a PEM file that would be misread is refused with the cause"(f) {
    const { cert } = f.ca.pem;
    const cases: [string | Buffer, RegExp][] = [
      [Buffer.from(`\ufeff${cert}`, "utf16le"), /UTF-16/],
      [cert.replaceAll("\n", "\r"), /CR without an LF/],
      [`${cert}\ufeff${cert}`, /byte order mark/],
      [cert + cert.replaceAll(/^/gm, "  "), /must stand alone/],
      [cert + cert.replaceAll("\n", "\\n"), /must stand alone/],
      [cert.trim() + cert, /must stand alone/],
    ];
    for (const [content, reason] of cases) {
      const caCertDir = mkdtempSync(join(f.directory, "cas"));
      const caCertFile = join(caCertDir, "ca.pem");
      writeFileSync(caCertFile, content);
      for (const change of [{ caCertFile }, { caCertDir }]) expectRefusal(f, change, reason);
    }
  },

  async "PEM files load with a byte order mark, CRLF and explanatory text"(f) {
    const variants: ((text: string) => string)[] = [
      (text) => `\ufeff${text}`,
      (text) => `Bag Attributes\n  friendlyName: é\n${text.trim()}`,
      (text) => text.replaceAll("\n", "\r\n"),
    ];
    const { pem, files } = f.server;
    const caCertFile = f.ca.write("");
    await f.listen();
    for (const save of variants) {
      writeFileSync(files.keyFile, save(pem.key));
      writeFileSync(files.certFile, save(pem.key + pem.cert));
      writeFileSync(caCertFile, save(openssl("x509 -setalias root", pem.ca)));
      f.context.reconfigure({ ...files, caCertFile });
      await f.pair();
    }
  },

  async "a CA that is commented out or rejected is not trusted"(f) {
    const other = new TestCa(f.directory, { commonName: "other" }).pem.cert;
    await f.listen();
    for (const text of [
      `${f.ca.pem.cert.replaceAll(/^/gm, "# ")}\n${other}`,
      openssl("x509 -addreject serverAuth", f.ca.pem.cert),
    ])
      await assert.rejects(f.connect({ ...f.client.files, caCertFile: f.ca.write(text) }), {
        kind: "unknown-ca",
      });
  },

  async "a harmless setting that the runtime lacks gives a warning"(f) {
    const dhParamsFile = f.ca.write(openssl("genpkey -genparam -algorithm DH -pkeyopt group:ffdhe2048"));
    const ciphersuites = "TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256:TLS_AES_128_GCM_SHA256";
    await f.listen();
    for (const [change, warnsUnder] of [
      [{}, ""],
      [{ sessionCacheSize: 5 }, "Bun Deno Node"],
      [{ protocols: "TLSv1.1 TLSv1.3" }, "Bun Deno Node"],
      [{ protocols: "TLSv1 TLSv1.1 TLSv1.2" }, "Deno Node"],
      [{ dhParamsFile }, "Bun Deno"],
      [{ ciphersuites }, "Bun Deno"],
      [{ ciphers: "HIGH:!MD5" }, "Deno"],
      [{ ciphers: "TLS_AES_128_GCM_SHA256:HIGH:!TLS_AES_256_GCM_SHA384" }, "Deno"],
      [{ ciphers: "DEFAULT:!MEDIUM" }, "Deno"],
      [{ preferServerCiphers: true }, "Deno"],
    ] as const) {
      f.context.reconfigure({ ...f.server.files, ...change });
      assert.equal(
        f.context.warnings.length,
        Number(warnsUnder.includes(runtimeName)),
        JSON.stringify(change),
      );
      await f.pair();
    }
  },

  async "a certificate that other nodes would reject is reported when it is loaded"(f) {
    const settingsOf = (extensions: string, options: string): TlsSettings => {
      const { cert, key } = opensslCertificate(
        f.directory,
        { subject: "/CN=node", extensions, options },
        f.ca.pem,
      );
      return { ...f.server.files, certFile: f.ca.write(cert), keyFile: f.ca.write(key) };
    };
    const settings = settingsOf("keyUsage=keyEncipherment,dataEncipherment", "-newkey rsa:2048");
    const reason = /keyUsage lacks digitalSignature/;
    assert.throws(() => new TlsContext(settings, "cluster"), reason);
    assert.match(
      new TlsContext(settings, runtimeName === "Bun" ? "listener" : "replication").warnings[0]!,
      reason,
    );
    assert.deepEqual(new TlsContext(f.server.files, "cluster").warnings, []);
    const forIssuing = settingsOf("keyUsage=keyCertSign,cRLSign", "-newkey rsa:2048");
    assert.match(new TlsContext(forIssuing, "listener").warnings[0]!, reason);
    if (runtimeName !== "Node") {
      const { keyFile, certFile } = settingsOf("", "-newkey rsa-pss");
      expectRefusal(f, { keyFile, certFile }, /not support/);
    }
    f.context.reconfigure(settings);
    await f.listen();
    if (runtimeName !== "Bun") {
      await f.pair();
      return;
    }
    assert.throws(() => new TlsContext(settings, "replication"), reason);
    await assert.rejects(f.connect(), reason);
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
