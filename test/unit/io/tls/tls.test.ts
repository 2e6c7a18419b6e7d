// TLS under Bun. test/e2e/security/tls-runtimes.test.ts runs the same scenarios as a program on every runtime.
import { expect, setSystemTime, test } from "bun:test";
import { X509Certificate } from "node:crypto";
import { createDevCertificates } from "../../../../src/io/tls/dev-certificates.ts";
import { handshakeFailureLogger } from "../../../../src/io/tls/failure-log.ts";
import { contextScenarios } from "./context-scenarios.ts";
import { Fixture } from "./fixture.ts";
import { handshakeScenarios } from "./handshake-scenarios.ts";
import { streamScenarios } from "./stream-scenarios.ts";

for (const [name, scenario] of Object.entries({
  ...contextScenarios,
  ...handshakeScenarios,
  ...streamScenarios,
}))
  test(name, () => Fixture.run(scenario), 60_000);

test("development certificates ignore a fake clock", async () => {
  setSystemTime(new Date("2001-01-01"));
  const { ca } = await createDevCertificates().finally(() => setSystemTime());
  expect(Date.parse(new X509Certificate(ca).validTo)).toBeGreaterThan(Date.now());
});

test("each kind of handshake failure is logged once per interval", () => {
  const lines: string[] = [];
  let nowMs = 0;
  const log = handshakeFailureLogger(
    (level, text) => lines.push(`${level} ${text}`),
    () => nowMs,
  );
  const peer = { remoteAddress: "127.0.0.1", remotePort: 5 };
  for (nowMs of [0, 9_999, 10_000]) log({ ...peer, kind: "plaintext", reason: "a" });
  log({ ...peer, kind: "closed", reason: "b" });
  expect(lines).toEqual([
    "warning TLS handshake with 127.0.0.1:5 failed: a",
    "warning TLS handshake with 127.0.0.1:5 failed: a (1 more since the last report)",
    "verbose TLS handshake with 127.0.0.1:5 failed: b",
  ]);
});
