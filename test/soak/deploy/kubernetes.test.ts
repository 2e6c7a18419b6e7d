// Runs the command, environment, files and probes of docs/deploy/kubernetes.yaml on simulated machines.
import { expect } from "bun:test";
import { Client } from "../../support/client.ts";
import { buildImage, CONTAINER_PROGRAMS } from "../../support/deploy/container.ts";
import { kubernetesObject, POD_CONTAINER, podPort, STATEFUL_SET } from "../../support/deploy/files.ts";
import { podDomainName, Pods } from "../../support/deploy/pods.ts";
import { ProxyData } from "../../support/deploy/proxy-data.ts";
import { eventually } from "../../support/eventually.ts";
import { testOnMachines } from "../../support/machines/isolation.ts";

const PASSWORD = "client-password";
const SECRETS = {
  slotmesh: {
    "secrets.conf": `requirepass ${PASSWORD}\nmasterauth ${PASSWORD}\ncluster-bus-secret bus-secret\n`,
  },
};
const PROXY_PORT = podPort(kubernetesObject("Service", "slotmesh-proxy").spec.ports[0].targetPort);
const NODE_PORT = podPort(kubernetesObject("Service", "slotmesh").spec.ports[0].targetPort);
const SETTLE_MS = 180_000;
const portsNamed = (prefix: string): number[] =>
  POD_CONTAINER.ports.filter(({ name }) => name.startsWith(prefix)).map(({ containerPort }) => containerPort);

async function text(ordinal: number, port: number, ...request: string[]): Promise<string> {
  const client = await Client.open(port, { host: podDomainName(ordinal), password: PASSWORD });
  return client.text(...request).finally(() => client.close());
}

/** Returns a field of INFO from every node. */
function infoOfAll(pods: Pods, field: string): Promise<number[]> {
  const read = async (ordinal: number, port: number): Promise<number> =>
    Number(new RegExp(`^${field}:(\\d+)`, "m").exec(await text(ordinal, port, "INFO"))?.[1]);
  return Promise.all(
    pods.ordinals.flatMap((ordinal) => portsNamed("node-").map((port) => read(ordinal, port))),
  );
}

/** Runs `kubectl exec slotmesh-0 -- slotmesh …`, and throws unless it exits with 0. */
async function slotmesh(pods: Pods, ...args: string[]): Promise<void> {
  const entry = ["--host", podDomainName(0), "--port", String(NODE_PORT), "--pass", PASSWORD];
  const { code, output } = await pods.container(0).exec(["slotmesh", ...args, ...entry]);
  if (code !== 0) throw new Error(output);
}

/** Waits until the cluster consists of the running pods' nodes, each pod has slots, and `doctor` exits with 0. */
async function untilSettled(pods: Pods): Promise<void> {
  await eventually(
    async () => {
      const lines = (await text(0, NODE_PORT, "CLUSTER", "NODES")).trim().split("\n");
      expect(lines).toHaveLength(pods.ordinals.length * portsNamed("node-").length);
      const masters = lines.filter((line) => / connected \d/.test(line));
      const names = masters.map((line) => /^\w+ [^,]+,([^, ]+)/.exec(line)?.[1]);
      expect(names.toSorted()).toEqual(pods.ordinals.map(podDomainName));
      for (const ordinal of pods.ordinals) expect(await pods.probe(ordinal, "startupProbe")).toBe(true);
      await slotmesh(pods, "doctor");
      return true;
    },
    SETTLE_MS,
    "the cluster has settled",
  );
}

testOnMachines(
  import.meta.path,
  "the StatefulSet forms a cluster and keeps its data through replaced pods, an update and scaling",
  async (network, scope) => {
    const pods = new Pods(scope, network, await buildImage(scope), SECRETS);
    const data = new ProxyData(PROXY_PORT, PASSWORD);
    const step = async (name: string, act: () => Promise<unknown>): Promise<void> => {
      const startedAtMs = performance.now();
      await act();
      await untilSettled(pods);
      await data.verifyAndRewrite(podDomainName(pods.ordinals.at(-1)!));
      console.log(`${name}: ${Math.round((performance.now() - startedAtMs) / 1000)} s`);
    };
    const { replicas } = STATEFUL_SET;

    await step("formation", () => pods.scaleTo(replicas));
    for (const port of portsNamed("metrics-")) {
      const response = await fetch(`http://${pods.container(0).machine.address}:${port}/metrics`);
      expect(await response.text()).toContain("\nredis_cluster_state 1\n");
    }
    const [first = 0, second = 0] = await infoOfAll(pods, "maxmemory");
    expect(first).toBeGreaterThan(0);
    expect(first + second).toBeLessThan(0.8 * pods.container(0).spec.memoryLimitBytes);

    await step("a deleted pod", async () => {
      await pods.delete(0);
      await data.verifyAndRewrite(podDomainName(1));
      await pods.create(0);
    });

    await step("a rolling update", async () => {
      for (const ordinal of pods.ordinals.toReversed()) {
        await pods.delete(ordinal);
        await data.verifyAndRewrite(podDomainName(pods.ordinals[0]!));
        await pods.create(ordinal);
      }
    });
    expect(new Set(await infoOfAll(pods, "sync_full"))).toEqual(new Set([0]));

    await step("a lost pod and volume", async () => {
      await pods.lose(1);
      pods.deleteVolume(1);
      await pods.create(1);
    });

    await step("scale-up", () => pods.scaleTo(replicas + 1));

    await step("scale-down", async () => {
      await slotmesh(pods, "drain", podDomainName(replicas), "--yes");
      await pods.delete(replicas);
    });

    await step("all pods deleted at once", async () => {
      await Promise.all(pods.ordinals.map((ordinal) => pods.delete(ordinal)));
      await pods.scaleTo(replicas);
    });
  },
  { timeoutMs: 1_200_000, programs: CONTAINER_PROGRAMS },
);
