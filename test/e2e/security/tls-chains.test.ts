// Certificate path validation on every runtime, for clients and for servers. In a soak, redis-server confirms each
// verdict.
import { beforeAll, expect, test } from "bun:test";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import tls from "node:tls";
import { issueCertificate, type KeyPair } from "../../../src/io/tls/issuer.ts";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { openssl, opensslCertificate, P256 } from "../../support/system/openssl.ts";
import { freePort } from "../../support/ports.ts";
import { RUNTIMES } from "../../support/install/runtimes.ts";
import { variants } from "../../support/repetitions.ts";
import { startRedis7, startSlotmesh } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa, validDays } from "../../support/tls.ts";

const HOST = "127.0.0.1";
const CA = "basicConstraints=critical,CA:TRUE";
const LEAF = "basicConstraints=CA:FALSE";
const V1 = "";
const EXPIRED = "expired";
const UNKNOWN = "1.2.3.4=critical,ASN1:NULL";
const limited = (subtrees: string): string => `${CA} & nameConstraints=critical,${subtrees}`;
const named = (names: string): string => `${LEAF} & subjectAltName=${names}`;
const ONLY_ACME = `${limited("permitted;dirName:d")} & [d] & O=acme`;

/** The extensions of a certificate, or its details. `trust` has options of `openssl x509`. */
type Link = string | { extensions: string; subject?: string; options?: string; trust?: string };
/** The roles in which the last certificate is accepted. The first certificate is in the CA file. */
type Case = readonly [roles: "both" | "client" | "server" | "none", ...path: Link[]];

// prettier-ignore
const CASES: Readonly<Record<string, Case>> = {
  "an intermediate CA": ["both", CA, CA, LEAF],
  "a pinned certificate": ["both", LEAF],
  "a pinned certificate with keyUsage": ["both", `${LEAF} & keyUsage=digitalSignature`],
  "a pinned CA": ["both", CA],
  "a pinned client certificate": ["client", `${LEAF} & extendedKeyUsage=clientAuth`],
  "signed by a pinned certificate": ["none", LEAF, LEAF],
  "a CA signed by a pinned certificate": ["none", LEAF, CA, LEAF],
  "version 1, signed by a pinned certificate": ["none", LEAF, V1],
  "signed by a leaf": ["none", CA, LEAF, LEAF],
  "a root of version 1": ["both", V1, LEAF],
  "an intermediate of version 1": ["none", CA, V1, LEAF],
  "a leaf of version 1": ["both", CA, V1],
  "a root without basicConstraints": ["none", "subjectAltName=DNS:a.test", LEAF],
  "a root with only keyCertSign": ["both", "keyUsage=keyCertSign", LEAF],
  "an intermediate with only keyCertSign": ["none", CA, "keyUsage=keyCertSign", LEAF],
  "a root without keyCertSign": ["none", `${CA} & keyUsage=digitalSignature`, LEAF],
  "an intermediate without keyCertSign": ["none", CA, `${CA} & keyUsage=cRLSign`, LEAF],
  "a leaf without digitalSignature": ["none", CA, { extensions: "keyUsage=nonRepudiation", options: "-newkey rsa:2048" }],
  "within the path length": ["both", `${CA},pathlen:1`, `${CA},pathlen:0`, LEAF],
  "beyond the root's path length": ["none", `${CA},pathlen:0`, CA, LEAF],
  "beyond an intermediate's path length": ["none", CA, `${CA},pathlen:0`, CA, LEAF],
  "version 1 beyond the path length": ["none", CA, `${CA},pathlen:0`, CA, V1],
  "an expired root": ["none", EXPIRED, LEAF],
  "an expired intermediate": ["none", CA, EXPIRED, LEAF],
  "an expired leaf": ["none", CA, EXPIRED],
  "a leaf for servers": ["server", CA, "extendedKeyUsage=serverAuth"],
  "a leaf for any purpose": ["none", CA, "extendedKeyUsage=anyExtendedKeyUsage"],
  "a purpose in another extension": ["client", CA, "extendedKeyUsage=clientAuth & 1.2.3.4=ASN1:OID:serverAuth"],
  "an intermediate for clients": ["client", CA, `${CA} & extendedKeyUsage=clientAuth`, LEAF],
  "a root for servers": ["server", `${CA} & extendedKeyUsage=serverAuth`, LEAF],
  "a Netscape server certificate": ["server", CA, "nsCertType=server"],
  "an unknown critical extension in a root": ["none", `${CA} & ${UNKNOWN}`, LEAF],
  "an unknown critical extension in an intermediate": ["none", CA, `${CA} & ${UNKNOWN}`, LEAF],
  "an unknown critical extension in a leaf": ["none", CA, UNKNOWN],
  "an unknown critical extension in a pinned certificate": ["none", UNKNOWN],
  "a critical policy in a root": ["both", `${CA} & certificatePolicies=critical,1.2.3.4`, LEAF],
  "an MD5 signature": ["none", { extensions: CA, options: "-newkey rsa:2048" }, { extensions: V1, options: `${P256} -md5` }],
  "a SHA-1 signature": ["none", CA, { extensions: LEAF, options: `${P256} -sha1` }],
  "a permitted host": ["both", limited("permitted;DNS:a.test"), named("DNS:db.A.test,IP:127.0.0.1")],
  "a host that is not permitted": ["none", limited("permitted;DNS:a.test"), named("DNS:a.test,DNS:aa.test")],
  "an excluded host": ["none", CA, limited("excluded;DNS:a.test"), named("DNS:db.a.test")],
  "a CN that is not permitted": ["none", limited("permitted;DNS:a.test"), { extensions: LEAF, subject: "/CN=b.test" }],
  "version 1 with a CN that is not permitted": ["none", limited("permitted;DNS:a.test"), { extensions: V1, subject: "/CN=b.test" }],
  "a CN that is not a host": ["both", limited("permitted;DNS:a.test"), LEAF],
  "a permitted address": ["both", limited("permitted;IP:127.0.0.0/255.0.0.0"), named("IP:127.0.0.1")],
  "an address in a large network": ["both", limited("permitted;IP:0.0.0.0/0.0.0.0,permitted;IP:fd00::/ff00::"), named("IP:127.0.0.1,IP:fd01::1")],
  "an excluded address": ["none", limited("excluded;IP:0.0.0.0/0.0.0.0"), named("IP:127.0.0.1")],
  "an address that is not permitted": ["none", limited("permitted;IP:127.0.0.0/255.0.0.0"), named("IP:::1")],
  "a permitted subject": ["both", ONLY_ACME, { extensions: LEAF, subject: "/O=acme/CN=app" }],
  "a subject that is not permitted": ["none", ONLY_ACME, LEAF],
  "version 1 with a subject that is not permitted": ["none", ONLY_ACME, V1],
  "a permitted mailbox": ["both", limited("permitted;email:a.test"), named("email:app@a.test")],
  "a mailbox that is not permitted": ["none", limited("permitted;email:a.test"), { extensions: LEAF, subject: "/CN=app/emailAddress=app@b.test" }],
  "a permitted URI": ["both", limited("permitted;URI:a.test"), named("URI:spiffe://a.test/app")],
  "a URI that is not permitted": ["none", limited("permitted;URI:a.test"), named("URI:spiffe://b.test/app")],
  "a TRUSTED CERTIFICATE": ["both", { extensions: CA, trust: "-trustout" }, LEAF],
  "a root with an alias": ["both", { extensions: CA, trust: "-setalias root" }, LEAF],
  "a root trusted for servers": ["server", { extensions: CA, trust: "-addtrust serverAuth" }, LEAF],
  "a root rejected for servers": ["client", { extensions: CA, trust: "-addreject serverAuth" }, LEAF],
  "a root rejected for everything": ["none", { extensions: CA, trust: "-addreject anyExtendedKeyUsage" }, LEAF],
};

/** The verdicts of a runtime's TLS library that differ from those of OpenSSL in redis-server. */
const DIFFERENCES: Readonly<Record<string, Record<string, Case[0]>>> = {
  bun: {
    "a Netscape server certificate": "both",
    "a SHA-1 signature": "both",
    "a CN that is not a host": "none",
    ...(Bun.semver.satisfies(Bun.version, "<1.5") && {
      "a permitted address": "none",
      "an address in a large network": "none",
    }),
    "a permitted subject": "none",
  },
  deno: {
    "a leaf of version 1": "server",
    "a permitted subject": "none",
    "a permitted mailbox": "none",
    "a permitted URI": "none",
  },
};

const scope = fileScope();
const directory = tempDir(scope);
const ca = new TestCa(directory);
const roots = [ca.pem.cert];
const peers = new Map<string, KeyPair>();

/** Returns the last certificate with its intermediates, and adds the first to `roots`. */
function issuePath(path: readonly Link[]): KeyPair {
  const pairs: KeyPair[] = [];
  for (const link of path) {
    const commonName = `path-${peers.size}-${pairs.length}`;
    const details: Exclude<Link, string> = typeof link === "string" ? { extensions: link } : link;
    const usage = pairs.length === path.length - 1 ? "server" : "ca";
    const pair =
      link === EXPIRED
        ? issueCertificate({ commonName, usage, ...validDays(-2, -1) }, pairs[0])
        : opensslCertificate(directory, { subject: `/CN=${commonName}`, ...details }, pairs[0]);
    if (pairs.length === 0)
      roots.push(details.trust ? openssl(`x509 ${details.trust}`, pair.cert) : pair.cert);
    pairs.unshift(pair);
  }
  const sent = pairs.length === 1 ? pairs : pairs.slice(0, -1);
  return { key: pairs[0]!.key, cert: sent.map(({ cert }) => cert).join("\n") };
}

beforeAll(() => {
  for (const [name, [, ...path]] of Object.entries(CASES)) peers.set(name, issuePath(path));
});

/** A rejected client tries again with its session, because a resumed handshake has no certificate. */
async function acceptsClient(port: number, peer: KeyPair): Promise<boolean> {
  let session: Buffer | undefined;
  const ping = (maxVersion: tls.SecureVersion): Promise<boolean> =>
    new Promise((resolve) => {
      const socket = tls.connect({ ...peer, host: HOST, port, ca: ca.pem.cert, maxVersion, session });
      socket.on("secureConnect", () => {
        if (maxVersion === "TLSv1.2") session = socket.getSession();
        socket.write("QUIT\r\n");
      });
      socket.on("data", () => resolve(true));
      socket.on("error", () => {}).on("close", () => resolve(false));
    });
  return (await ping("TLSv1.3")) || (await ping("TLSv1.2")) || (await ping("TLSv1.2"));
}

async function acceptsServer(client: Client, peer: KeyPair): Promise<boolean> {
  let hasRequest = false;
  const server = tls.createServer(peer, (socket) =>
    socket
      .on("error", () => {})
      .on("data", () => {
        hasRequest = true;
        socket.destroy();
      }),
  );
  await once(server.listen(0, HOST), "listening");
  try {
    void (await client.ask(
      "MIGRATE",
      HOST,
      (server.address() as AddressInfo).port,
      "key",
      0,
      60_000,
      "COPY",
    ));
    return hasRequest;
  } finally {
    server.close();
  }
}

const SERVERS = variants([...RUNTIMES, "redis"] as const, 0, 1, 2);

test.each(SERVERS)("%s accepts only valid certificate paths", async (runtime) => {
  const port = await freePort();
  const flags = {
    ...ca.issue().flags,
    "tls-ca-cert-file": ca.write(roots.join("\n")),
    "tls-port": port,
    "tls-auth-clients": "optional",
    "tls-cluster": "yes",
    "cluster-enabled": "no",
  };
  const server = await (runtime === "redis"
    ? startRedis7(scope, flags)
    : startSlotmesh(scope, flags, { runtime }));
  const client = await server.connect();
  await client.ok("SET", "key", "value");
  const wrong: string[] = [];
  for (const [name, peer] of peers) {
    const [asClient, asServer] = [await acceptsClient(port, peer), await acceptsServer(client, peer)];
    const roles = asClient ? (asServer ? "both" : "client") : asServer ? "server" : "none";
    if (roles !== (DIFFERENCES[runtime]?.[name] ?? CASES[name]![0])) wrong.push(`${name}: ${roles}`);
  }
  expect(wrong).toEqual([]);
});
