// Checks the selectors of docs/deploy/alerts.yaml against the metrics of a real master and its replica.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { alertRules } from "../../support/deploy/files.ts";
import { eventually } from "../../support/eventually.ts";
import { freePorts } from "../../support/ports.ts";
import { attachReplica } from "../../support/replication/replication.ts";
import { startSlotmesh } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa } from "../../support/tls.ts";

const scope = fileScope();

/** Returns each selector of a slotmesh metric, with one pattern for each label that the node must supply. */
function selectors() {
  const found = alertRules().flatMap(({ expr }) =>
    Array.from(expr.matchAll(/\b(redis_\w+)(?:\{([^}]*)\})?/g)),
  );
  return found.map(([text, name, matchers = ""]) => ({
    text,
    name,
    labels: [...matchers.matchAll(/(\w+)=~?"([^"]*)"/g)]
      .filter(([, label]) => label !== "job")
      .map(([, label, value]) => new RegExp(`[{,]${label}="(${value})"`)),
  }));
}

test("every selector of the alert rules matches an exported series", async () => {
  const [tlsPort, ...ports] = (await freePorts(4)) as [number, number, number, number];
  const { flags, files } = new TestCa(tempDir(scope)).issue();
  const tls = { ...flags, "tls-client-cert-file": files.certFile, "tls-client-key-file": files.keyFile };
  const [master, replica] = await Promise.all([
    startSlotmesh(scope, { "metrics-port": ports[0], "cluster-enabled": "no" }),
    startSlotmesh(scope, { "metrics-port": ports[1], "cluster-enabled": "no" }),
    startSlotmesh(scope, { "metrics-port": ports[2], "tls-port": tlsPort, ...tls }),
  ]);
  await attachReplica(replica, master);
  const client = await master.connect();
  await client.ok("SET", "key", "value");
  await client.ok("CONFIG", "SET", "min-replicas-to-write", 2);
  expect(await client.ask("SET", "key", "value")).toStartWith("-NOREPLICAS");

  expect(selectors().length).toBeGreaterThan(20);
  await eventually(async () => {
    const pages = await Promise.all(
      ports.map(async (port) => (await fetch(`http://127.0.0.1:${port}/metrics`)).text()),
    );
    const series = pages.join("\n").split("\n");
    const unmatched = selectors().filter(
      ({ name, labels }) =>
        !series.some((line) => line.split(/[{ ]/)[0] === name && labels.every((label) => label.test(line))),
    );
    expect(unmatched.map(({ text }) => text)).toEqual([]);
    return true;
  }, "every selector matches");
});
