// The probes of a host whose certificate expires while it runs.
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { LOOPBACK_HOSTS } from "../../../src/io/tls/dev-certificates.ts";
import { issueCertificate } from "../../../src/io/tls/issuer.ts";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { HostGroup } from "../../support/hosts/host-group.ts";
import { loopbackSites } from "../../support/hosts/sites.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa, type TestCertificate, validDays } from "../../support/tls.ts";

const scope = fileScope();
const shortLived = () => ({ validToMs: validDays(0, 0).validToMs + 3000 });

function withShortLivedIntermediate(root: TestCa): TestCertificate["pem"] {
  const issuer = root.issue("intermediate", { usage: "ca", ...shortLived() }).pem;
  const request = {
    commonName: "node",
    usage: "server",
    hosts: LOOPBACK_HOSTS,
    ...validDays(-1, 30),
  } as const;
  const { cert, key } = issueCertificate(request, issuer);
  return { cert: cert + issuer.cert, key, ca: issuer.ca };
}

// Other systems have only 127.0.0.1 on the loopback interface.
test.skipIf(process.platform !== "linux")("/serving and /ready reply 503 until the renewal", async () => {
  const group = await HostGroup.create(scope, loopbackSites(scope), { hosts: 1, nodes: 1, isSecure: true });
  const host = (await group.startAll()).hosts[0]!;
  const { files, pem } = group.certificate!;
  const client = await Client.open(group.port, { ...group.access, host: host.site.address });
  scope.defer(() => client.close());
  const dir = tempDir(scope);
  /** Issues another certificate if the node has refused one that expired before it was loaded. */
  const install = (issue: () => TestCertificate["pem"]) =>
    eventually(() => {
      const { cert, key, ca } = issue();
      writeFileSync(files.certFile, cert);
      writeFileSync(files.keyFile, key);
      writeFileSync(files.caCertFile, ca);
      return client.must("CONFIG", "SET", "tls-cert-file", files.certFile);
    });
  const unusedCa = new TestCa(dir, { commonName: "unused CA", ...validDays(-2, -1) });

  for (const [reason, issue] of [
    ["expired certificate", () => new TestCa(dir).issue("node", shortLived()).pem],
    ["expired CA certificate", () => new TestCa(dir, shortLived()).issue("node").pem],
    ["expired CA certificate", () => withShortLivedIntermediate(new TestCa(dir))],
  ] as const) {
    await install(issue);
    await eventually(async () => (await host.probe("/serving")).text.includes(reason));
    expect((await host.probe("/serving")).status).toBe(503);
    expect((await host.probe("/ready")).status).toBe(503);
    expect((await host.probe("/live")).status).toBe(200);
    await install(() => ({ ...pem, ca: pem.ca + unusedCa.pem.cert }));
    await eventually(async () => (await host.probe("/serving")).status === 200);
  }

  const peerCa = new TestCa(dir, { commonName: "peer CA" });
  await install(() => ({ ...pem, ca: pem.ca + peerCa.pem.cert }));
  await eventually(() => {
    const { certFile, keyFile } = peerCa.issue("peer", shortLived()).files;
    return client.must("CONFIG", "SET", "tls-client-cert-file", certFile, "tls-client-key-file", keyFile);
  });
  await eventually(async () => (await host.probe("/ready")).text.includes("expired client certificate"));
  expect((await host.probe("/ready")).status).toBe(503);
  expect((await host.probe("/serving")).status).toBe(200);
});
