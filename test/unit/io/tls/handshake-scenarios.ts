// Authentication, failure reasons and limits of TLS handshakes.
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import net from "node:net";
import tls from "node:tls";
import { runtimeName } from "../../../../src/io/runtime.ts";
import { TlsContext } from "../../../../src/io/tls/context.ts";
import type { ClientAuth } from "../../../../src/io/tls/handshake.ts";
import { issueCertificate } from "../../../../src/io/tls/issuer.ts";
import { opensslCertificate } from "../../../support/system/openssl.ts";
import { TestCa, validDays } from "../../../support/tls.ts";
import { exchange, type Scenarios, until } from "./fixture.ts";

export const handshakeScenarios: Scenarios = {
  async "both sides see the verified CN"(f) {
    await f.listen();
    for (const protocols of ["TLSv1.2", "TLSv1.3"]) {
      const ends = await f.pair({ ...f.client.files, protocols });
      assert.deepEqual(
        ends.map((end) => end.connection.tls?.peerCommonName),
        ["server", "client"],
      );
      assert.equal(ends[0].connection.localPort, ends[1].connection.remotePort);
      await exchange(...ends);
    }
  },

  async "a connection reports when the peer's certificate expires"(f) {
    await f.listen();
    const validity = validDays(-1, 3);
    const [, { connection }] = await f.pair(f.ca.issue("client", validity).files);
    assert.equal(connection.tls?.peerExpiresAtMs, validity.validToMs);
  },

  async "only a subject with exactly one CN names the peer"(f) {
    await f.listen();
    const subjects = {
      "/O=acme/CN=app": "app",
      "/CN=app,O=acme": "app,O=acme",
      "/CN=app/O=acme\nCN=admin": "app",
      "/O=acme,CN=admin": undefined,
      "/CN=app/CN=admin": undefined,
    };
    for (const [subject, name] of Object.entries(subjects)) {
      const { cert, key } = opensslCertificate(
        f.directory,
        { subject, extensions: "basicConstraints=CA:FALSE" },
        f.ca.pem,
      );
      const settings = { ...f.client.files, certFile: f.ca.write(cert), keyFile: f.ca.write(key) };
      const [, { connection }] = await f.pair(settings);
      assert.deepEqual([connection.tls?.peerCommonName, new TlsContext(settings).commonName], [name, name]);
    }
  },

  async "the client authentication mode changes at run time"(f) {
    let mode: ClientAuth = "no";
    const anonymous = { caCertFile: f.ca.caCertFile };
    await f.listen({ clientAuth: () => mode });
    assert.equal((await f.pair())[1].connection.tls?.peerCommonName, undefined);
    await exchange(...(await f.pair(anonymous)));
    mode = "optional";
    assert.equal((await f.pair())[1].connection.tls?.peerCommonName, "client");
    await exchange(...(await f.pair(anonymous)));
    mode = "yes";
    const client = await f.connect(anonymous);
    await f.expectFailure("no-certificate");
    await until(() => client.isClosed);
    assert.match(client.connection.tls!.closeReason!, /certificate/);
  },

  async "invalid client certificates are rejected"(f) {
    for (const mode of ["yes", "optional"] as const) {
      await f.listen({ clientAuth: () => mode });
      for (const maxVersion of ["TLSv1.2", "TLSv1.3"] as const) {
        for (const [kind, { pem }] of [
          ["unknown-ca", new TestCa(f.directory, { commonName: "other" }).issue()],
          ["unknown-ca", new TestCa(f.directory).issue()], // the CA has the name of the trusted CA
          ["expired", f.ca.issue("old", validDays(-2, -1))],
          ["not-yet-valid", f.ca.issue("new", validDays(1, 2))],
        ] as const) {
          const socket = f.tlsSocket({ ...pem, maxVersion });
          socket.write("PING\r\n");
          await f.expectFailure(kind);
          await until(() => socket.destroyed);
        }
      }
    }
  },

  async "resuming a session does not bypass authentication"(f) {
    let mode: ClientAuth = "optional";
    let session: Buffer | undefined;
    await f.listen({ clientAuth: () => mode });
    const first = f.tlsSocket({}).on("session", (ticket: Buffer) => (session = ticket));
    (await until(() => f.accepted.shift())).connection.send(Buffer.from("x"));
    await new Promise((resolve) => first.once("data", resolve));
    mode = "yes";
    f.tlsSocket({ session });
    await f.expectFailure("no-certificate");
  },

  async "a session cannot be resumed after its CA was removed"(f) {
    await f.listen();
    const options = { ...f.client.pem, maxVersion: "TLSv1.2" } as const;
    const first = f.tlsSocket(options);
    await until(() => first.authorized && f.accepted.shift());
    f.context.reconfigure({ ...f.server.files, caCertFile: new TestCa(f.directory).caCertFile });
    f.tlsSocket({ ...options, session: first.getSession() });
    await f.expectFailure("unknown-ca");
  },

  async "an intermediate certificate must be a CA"(f) {
    const issuedBy = (usage: "ca" | "server") => {
      const middle = f.ca.issue("intermediate", { usage }).pem;
      const { cert, key } = issueCertificate(
        { commonName: "leaf", usage: "server", ...validDays(-1, 1) },
        middle,
      );
      return { ...f.server.files, certFile: f.ca.write(cert + middle.cert), keyFile: f.ca.write(key) };
    };
    await f.listen();
    f.context.reconfigure(issuedBy("ca"));
    await exchange(...(await f.pair(issuedBy("ca"))));
    f.context.reconfigure(issuedBy("server"));
    await assert.rejects(f.connect(), /peer's certificate/);
  },

  async "a listener without a CA authenticates no client"(f) {
    f.context.reconfigure({ ...f.server.files, caCertFile: "" });
    await f.listen();
    await assert.rejects(f.connect());
    assert.match(f.failures[0]!.reason, /tls-ca-cert-file/);
  },

  async "the client verifies the chain, and the name on request"(f) {
    f.context.reconfigure(f.ca.issue("db", { hosts: ["db.example", "192.0.2.1"] }).files);
    await f.listen();
    for (const name of [undefined, "db.example", "192.0.2.1"])
      await exchange(...(await f.pair(undefined, name)));
    await assert.rejects(f.connect(undefined, "localhost"), { kind: "wrong-name" });
    await assert.rejects(f.connect({}), { kind: "unknown-ca" });
    await assert.rejects(f.connect(new TestCa(f.directory).issue().files), { kind: "unknown-ca" });
    f.context.reconfigure(f.ca.issue("db", { usage: "client" }).files);
    await assert.rejects(f.connect(), { kind: runtimeName === "Deno" ? "unknown-ca" : "bad-certificate" });
    await f.target(tls.createServer(f.ca.issue("old", validDays(-2, -1)).pem, (socket) => f.own(socket)));
    await assert.rejects(f.connect(), { kind: "expired" });
  },

  async "no common protocol or cipher"(f) {
    const base = { ...f.server.files, protocols: "TLSv1.2" };
    f.context.reconfigure(base);
    await f.listen();
    // A Deno server closes the socket before it has sent its alert.
    await assert.rejects(f.connect({ ...base, protocols: "TLSv1.3" }), {
      kind: runtimeName === "Deno" ? "closed" : "protocol",
    });
    await f.expectFailure("protocol");
    if (runtimeName === "Deno") return;
    f.context.reconfigure({ ...base, ciphers: "ECDHE-ECDSA-AES128-GCM-SHA256" });
    await assert.rejects(f.connect({ ...base, ciphers: "ECDHE-ECDSA-AES256-GCM-SHA384" }), {
      kind: "refused",
    });
    await f.expectFailure("cipher");
  },

  async "TLS 1.3 suites in the cipher list are ignored"(f) {
    if (runtimeName === "Deno") return;
    const ciphers = "TLS_AES_128_CCM_SHA256:ECDHE-ECDSA-AES128-GCM-SHA256,TLS_AES_128_CCM_8_SHA256";
    f.context.reconfigure({ ...f.server.files, ciphers });
    await f.listen();
    for (const protocols of ["TLSv1.2", "TLSv1.3"])
      await exchange(...(await f.pair({ ...f.client.files, protocols })));
    const unlisted = { ...f.client.files, protocols: "TLSv1.2", ciphers: "ECDHE-ECDSA-AES256-GCM-SHA384" };
    await assert.rejects(f.connect(unlisted), { kind: "refused" });
    await f.expectFailure("cipher");
  },

  async "a security level rejects a weak key under Node, and is refused elsewhere"(f) {
    const settings = { ...f.server.files, ciphers: "DEFAULT:@SECLEVEL=2" };
    if (runtimeName !== "Node") return assert.throws(() => f.context.reconfigure(settings), /needs OpenSSL/);
    f.context.reconfigure(settings);
    await f.listen();
    await exchange(...(await f.pair()));
    const request = {
      subject: "/CN=small",
      extensions: "basicConstraints=CA:FALSE",
      options: "-newkey rsa:1024",
    };
    const { cert, key } = opensslCertificate(f.directory, request, f.ca.pem);
    f.tlsSocket({ cert, key, ciphers: "DEFAULT:@SECLEVEL=0" }).write("PING\r\n");
    await f.expectFailure("bad-certificate");
  },

  async "the server's cipher order applies on request"(f) {
    if (runtimeName === "Deno") return;
    const names = ["ECDHE-ECDSA-AES128-GCM-SHA256", "ECDHE-ECDSA-AES256-GCM-SHA384"];
    await f.listen();
    for (const preferServerCiphers of [false, true]) {
      f.context.reconfigure({
        ...f.server.files,
        protocols: "TLSv1.2",
        ciphers: names.join(":"),
        preferServerCiphers,
      });
      const socket = f.tlsSocket({ ...f.client.pem, ciphers: names.toReversed().join(":") });
      await until(() => socket.authorized);
      assert.equal(socket.getCipher().name, names[preferServerCiphers ? 0 : 1]);
    }
  },

  async "plaintext, garbage and disconnects on a TLS port"(f) {
    await f.listen();
    f.plainSocket().write("PING\r\n");
    await f.expectFailure("plaintext");
    for (const bytes of ["", "\u0016\u0003"]) {
      f.plainSocket().end(bytes);
      await f.expectFailure("closed");
    }
    const socket = f.plainSocket();
    socket.write(Buffer.alloc(20_000, 0x16));
    await until(() => socket.destroyed && f.failures.length === 1);
  },

  async "a server that does not speak TLS"(f) {
    await f.target(net.createServer((socket) => f.own(socket).write("-ERR unknown command\r\n")));
    await assert.rejects(f.connect(), { kind: "not-tls" });
    await f.target(net.createServer((socket) => f.own(socket)));
    await assert.rejects(f.connect(undefined, undefined, 50), /timed out/);
  },

  async "the time limit covers silent and slow clients"(f) {
    await f.listen({ handshakeTimeoutMs: 50 });
    const [silent, slow] = [f.plainSocket(), f.plainSocket()];
    slow.write(Buffer.from([0x16, 3, 1, 0x3f, 0]));
    const timer = setInterval(() => slow.write("\u0001"), 5);
    f.cleanups.push(() => clearInterval(timer));
    await f.expectFailure("timeout");
    await f.expectFailure("timeout");
    await until(() => silent.destroyed && slow.destroyed);
  },

  async "pending handshakes count against a limit"(f) {
    await f.listen({ admit: () => f.pending.count < 1 });
    const first = f.plainSocket();
    await until(() => f.pending.count === 1);
    await assert.rejects(f.connect());
    first.destroy();
    await until(() => f.pending.count === 0);
    await f.pair();
    f.plainSocket();
    await until(() => f.pending.count === 1); // stopping the listener must abort this handshake
  },
};
