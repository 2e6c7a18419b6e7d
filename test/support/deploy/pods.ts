// Does for the manifest's StatefulSet what the kubelet and the cluster's DNS do: each new pod gets a new address,
// the volume of its ordinal and a name under the headless service.
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import type { Scope } from "../cleanup.ts";
import { eventually } from "../eventually.ts";
import type { Network } from "../machines/network.ts";
import { tempDir } from "../temp.ts";
import { Container } from "./container.ts";
import {
  kubernetesObject,
  POD_CONTAINER,
  podContainer,
  podPort,
  type ProbeName,
  STATEFUL_SET,
} from "./files.ts";

const NAMESPACE = "shop";
const SEARCH = [`${NAMESPACE}.svc.cluster.local`, "svc.cluster.local", "cluster.local"];
const READY_TIMEOUT_MS = 180_000;
const SERVICE = kubernetesObject("Service", STATEFUL_SET.serviceName).spec;

export const podDomainName = (ordinal: number): string =>
  `slotmesh-${ordinal}.${STATEFUL_SET.serviceName}.${SEARCH[0]}`;

export class Pods {
  readonly #containers = new Map<number, Container>();
  readonly #volumes = new Map<number, string>();

  constructor(
    private readonly scope: Scope,
    private readonly network: Network,
    private readonly image: string,
    private readonly secrets: Parameters<typeof podContainer>[1],
  ) {}

  get ordinals(): number[] {
    return [...this.#containers.keys()].toSorted((a, b) => a - b);
  }

  container(ordinal: number): Container {
    const container = this.#containers.get(ordinal);
    if (container === undefined) throw new Error(`the pod ${ordinal} does not exist`);
    return container;
  }

  /** Creates the missing pods below `replicas`, and waits until they are ready. */
  async scaleTo(replicas: number): Promise<void> {
    const missing = [...Array(replicas).keys()].filter((ordinal) => !this.#containers.has(ordinal));
    if (STATEFUL_SET.podManagementPolicy === "Parallel")
      await Promise.all(missing.map((each) => this.create(each)));
    else for (const ordinal of missing) await this.create(ordinal);
  }

  /** Creates a pod and waits until it is ready. Throws if its probes would make the kubelet restart it. */
  async create(ordinal: number): Promise<void> {
    const name = `slotmesh-${ordinal}`;
    const machine = await this.network.addMachine(name, { search: SEARCH });
    const fields = {
      "metadata.name": name,
      "metadata.namespace": NAMESPACE,
      "status.podIP": machine.address,
    };
    const spec = podContainer(fields, this.secrets);
    this.#containers.set(
      ordinal,
      new Container(this.scope, machine, this.image, spec, this.#volumeOf(ordinal)),
    );
    await eventually(() => this.probe(ordinal, "livenessProbe"), READY_TIMEOUT_MS, `${name} has started`);
    // The cluster's DNS learns an address only after the container has started.
    const publish = (): Promise<void> => this.#publish(ordinal, machine.address);
    if (SERVICE.publishNotReadyAddresses === true) await publish();
    await this.untilReady(ordinal);
    await publish();
  }

  async untilReady(ordinal: number): Promise<void> {
    const endAtMs = performance.now() + READY_TIMEOUT_MS;
    while (!(await this.probe(ordinal, "startupProbe")) || !(await this.probe(ordinal, "readinessProbe"))) {
      if (!(await this.probe(ordinal, "livenessProbe"))) throw new Error(`the pod ${ordinal} is not live`);
      if (performance.now() > endAtMs) throw new Error(`the pod ${ordinal} did not become ready`);
      await Bun.sleep(250);
    }
  }

  /** Deletes a pod gracefully, and throws unless it exits with 0. Its address then drops all packets. */
  async delete(ordinal: number): Promise<void> {
    await this.container(ordinal).exec(POD_CONTAINER.lifecycle.preStop.exec.command);
    const { code } = await this.container(ordinal).stop();
    if (code !== 0) throw new Error(`the pod ${ordinal} exited with ${code}`);
    await this.lose(ordinal);
  }

  /** Removes a pod without a signal, as when its machine fails. */
  async lose(ordinal: number): Promise<void> {
    const { machine } = this.container(ordinal);
    this.#containers.delete(ordinal);
    await machine.cutLink();
    await machine.kill();
    await this.#publish(ordinal);
  }

  /** Deletes a volume claim. The next pod with this ordinal gets an empty volume. */
  deleteVolume(ordinal: number): void {
    this.#volumes.delete(ordinal);
  }

  async probe(ordinal: number, name: ProbeName): Promise<boolean> {
    const { httpGet, timeoutSeconds = 1 } = POD_CONTAINER[name];
    const url = `http://${this.container(ordinal).machine.address}:${podPort(httpGet.port)}${httpGet.path}`;
    const response = await fetch(url, { signal: AbortSignal.timeout(timeoutSeconds * 1000) }).catch(
      () => undefined,
    );
    return response?.ok === true;
  }

  /** Sets or removes the record of a pod, and updates that of the headless service. */
  async #publish(ordinal: number, ...address: string[]): Promise<void> {
    const all = Array.from(this.#containers.values(), ({ machine }) => machine.address);
    await this.network.dns.set(podDomainName(ordinal), ...address);
    await this.network.dns.set(`${STATEFUL_SET.serviceName}.${SEARCH[0]}`, ...all);
  }

  #volumeOf(ordinal: number): string {
    let volume = this.#volumes.get(ordinal);
    if (volume === undefined) {
      volume = tempDir(this.scope);
      mkdirSync(join(volume, "lost+found")); // as on a new ext4 volume
      this.#volumes.set(ordinal, volume);
    }
    return volume;
  }
}
