// `slotmesh init` with the operator's own CA. OpenSSL verifies the certificates.
import { beforeAll, expect, test } from "bun:test";
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { KeyPair } from "../../../src/io/tls/issuer.ts";
import { fileScope } from "../../support/cleanup.ts";
import { filesIn, mustInit, runInit } from "../../support/deploy/init.ts";
import { RUNTIMES, slotmesh } from "../../support/install/runtimes.ts";
import { run } from "../../support/process.ts";
import { variants } from "../../support/repetitions.ts";
import { openssl, opensslCertificate, P256 } from "../../support/system/openssl.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const CA = "basicConstraints=critical,CA:TRUE & keyUsage=critical,keyCertSign";
const OWN_ID = `${CA} & subjectKeyIdentifier=0102030405060708`;
const RENEW = ["--renew", "--days", "5"];

const createCa = (extensions: string, options = P256, issuer?: KeyPair): KeyPair =>
  opensslCertificate(
    tempDir(scope),
    { subject: `/C=DE/O=Müller+OU=IT/DC=test/CN=${issuer ? "issuing" : "root"}`, extensions, options },
    issuer,
  );

const original = tempDir(scope);
beforeAll(() => mustInit(original, "--hosts", "a=127.0.0.11"));

function directoryWith({ cert, key }: KeyPair): string {
  const directory = tempDir(scope);
  cpSync(original, directory, { recursive: true });
  writeFileSync(join(directory, "ca.crt"), cert);
  writeFileSync(join(directory, "ca.key"), key);
  return directory;
}

function expectValid(directory: string, ip = "127.0.0.11"): void {
  const args = `verify -CAfile ca.crt -purpose sslserver -verify_ip ${ip} node.crt`;
  expect(openssl(args, "", join(directory, "hosts/a"))).toContain("OK");
}

const AUTHORITIES: [name: string, extensions: string, options: string][] = [
  ["a short key identifier", OWN_ID, P256],
  ["a long key identifier", `${CA} & subjectKeyIdentifier=${"ab".repeat(32)}`, P256],
  ["no key identifier", `${CA} & subjectKeyIdentifier=none`, P256],
  ["version 1", "", P256],
  ["an excluded directory name", `${CA} & nameConstraints=excluded;dirName:other & [other] & O=other`, P256],
  [
    "satisfied name constraints",
    `${CA} & nameConstraints=permitted;DNS:a,permitted;IP:127.0.0.0/255.0.0.0`,
    P256,
  ],
  ["a P-384 key", CA, P256.replace("256", "384")],
  ["a P-521 key", CA, P256.replace("256", "521")],
  ["an RSA key", CA, "-newkey rsa:2048"],
  ["an Ed25519 key", CA, "-newkey ed25519"],
];

test.each(variants(AUTHORITIES, 0, 2, 3, 4, 5, 6, 8, 9))(
  "a CA with %s issues valid certificates",
  async (_, extensions, options) => {
    const directory = directoryWith(createCa(extensions, options));
    await mustInit(directory, ...RENEW);
    expectValid(directory);
    expect(await mustInit(directory)).toContain("is up to date");
  },
);

test.each(variants(RUNTIMES, 2))(
  "under %s, a certificate with the wrong key identifier is replaced once",
  async (runtime) => {
    const directory = directoryWith(createCa(CA));
    await mustInit(directory, ...RENEW);
    writeFileSync(join(directory, "ca.crt"), createCa(OWN_ID, `-key ${directory}/ca.key`).cert);
    const command = [...slotmesh(runtime), "init", directory, "--days", "5"];
    expect(await run(command)).toMatchObject({ code: 0 });
    expectValid(directory);
    expect((await run(command)).output).toContain("is up to date");
  },
);

test("an intermediate CA needs its root in ca.crt", async () => {
  const root = createCa(CA, "-newkey rsa:2048");
  const issuing = createCa(OWN_ID, P256, root);
  const directory = directoryWith(issuing);
  expect(await mustInit(directory, ...RENEW)).toContain("no root CA");
  writeFileSync(join(directory, "ca.crt"), issuing.cert + root.cert);
  expect(await mustInit(directory, ...RENEW)).not.toContain("no root CA");
  expectValid(directory);
});

test.each([
  ["not a CA", "basicConstraints=CA:FALSE"],
  ["lacks keyCertSign", "basicConstraints=CA:TRUE & keyUsage=digitalSignature"],
  ["lacks clientAuth", `${CA} & extendedKeyUsage=serverAuth`],
  ["name constraint", `${CA} & nameConstraints=permitted;DNS:other.test`],
])("an unsuitable CA replaces no file: %s", async (reason, extensions) => {
  const directory = directoryWith(createCa(extensions));
  const before = filesIn(directory);
  expect(await runInit(directory, ...RENEW)).toMatchObject({
    code: 1,
    output: expect.stringContaining(reason),
  });
  expect(filesIn(directory)).toEqual(before);
});

test("a certificate has an IPv6 address in any notation", async () => {
  const ips = [
    "64:ff9b::192.0.2.1",
    "::ffff:192.0.2.2",
    "::192.0.2.3",
    "1:2:3:4:5:6:192.0.2.4",
    "2001:DB8::",
    "2001:0db8:0:0:1:0:0:1",
    "1::3:4:5:6:7:8",
    "1:2:3:4:5:6:7::",
    "::2:3:4:5:6:7:8",
    "::1",
  ];
  const directory = tempDir(scope);
  await mustInit(directory, "--hosts", `a=${ips.join("+")}`);
  for (const ip of ips) expectValid(directory, ip);
  expect(await mustInit(directory)).toContain("is up to date");
});
