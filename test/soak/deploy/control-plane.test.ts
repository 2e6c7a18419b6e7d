// Applies docs/deploy/kubernetes.yaml to a real API server and controller manager. The test sets the status of
// the pods, as kubelets would.
import { expect } from "bun:test";
import { join } from "node:path";
import type { Scope } from "../../support/cleanup.ts";
import { DEPLOY_DIRECTORY } from "../../support/deploy/files.ts";
import { eventually } from "../../support/eventually.ts";
import { testOnMachines } from "../../support/machines/isolation.ts";
import type { Network } from "../../support/machines/network.ts";
import { mustRun } from "../../support/machines/shell.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa } from "../../support/tls.ts";

type Kubectl = (...args: string[]) => Promise<string>;

const PODS = ["slotmesh-0", "slotmesh-1", "slotmesh-2"] as const;
const TIMEOUT_MS = 180_000;

async function startControlPlane(network: Network, scope: Scope): Promise<Kubectl> {
  const machine = await network.addMachine("control-plane");
  const directory = tempDir(scope);
  const ca = new TestCa(directory);
  const { certFile, keyFile } = ca.issue("api", { hosts: [machine.address] }).files;
  machine.spawn(["etcd", "--data-dir", join(directory, "etcd")]);
  machine.spawn([
    "kube-apiserver",
    "--etcd-servers=http://127.0.0.1:2379",
    `--advertise-address=${machine.address}`,
    `--tls-cert-file=${certFile}`,
    `--tls-private-key-file=${keyFile}`,
    `--token-auth-file=${ca.write("token,admin,admin,system:masters\n")}`,
    "--service-account-issuer=test",
    `--service-account-key-file=${certFile}`,
    `--service-account-signing-key-file=${keyFile}`,
  ]);
  const cluster = { server: `https://${machine.address}:6443`, "certificate-authority": ca.caCertFile };
  const config = ca.write(
    JSON.stringify({
      clusters: [{ name: "test", cluster }],
      users: [{ name: "test", user: { token: "token" } }],
      contexts: [{ name: "test", context: { cluster: "test", user: "test" } }],
      "current-context": "test",
    }),
  );
  const kubectl: Kubectl = (...args) =>
    mustRun(["env", `HOME=${directory}`, "kubectl", `--kubeconfig=${config}`, ...args]);
  await eventually(() => kubectl("get", "--raw=/readyz"), TIMEOUT_MS, "the API server is ready");
  machine.spawn([
    "kube-controller-manager",
    `--kubeconfig=${config}`,
    "--controllers=statefulset,serviceaccount,disruption",
    "--leader-elect=false",
    "--secure-port=0",
  ]);
  await eventually(() => kubectl("get", "serviceaccount", "default"), TIMEOUT_MS, "the controllers run");
  return kubectl;
}

testOnMachines(
  import.meta.path,
  "Kubernetes accepts the manifest, and neither an update nor an eviction stops a second host",
  async (network, scope) => {
    const kubectl = await startControlPlane(network, scope);
    const uids = (): Promise<string[]> =>
      kubectl("get", "pods", ...PODS, "--output=jsonpath={.items[*].metadata.uid}").then((text) =>
        text.split(" "),
      );
    const setReady = (pod: string, isReady: boolean): Promise<string> => {
      const status = {
        phase: "Running",
        conditions: [{ type: "Ready", status: isReady ? "True" : "False" }],
      };
      return kubectl("patch", "pod", pod, "--subresource=status", `--patch=${JSON.stringify({ status })}`);
    };
    const untilWaitingFor = (deleted: string, awaited: string): Promise<unknown> =>
      eventually(
        async () =>
          new RegExp(`delete Pod ${deleted} .*waiting until ${awaited} is ready`, "i").test(
            await kubectl("get", "events"),
          ),
        TIMEOUT_MS,
        `the controller may not delete ${deleted}`,
      );
    const untilReplaced = (before: readonly string[], expected: readonly boolean[]): Promise<unknown> =>
      eventually(async () => {
        expect((await uids()).map((uid, i) => uid !== before[i])).toEqual([...expected]);
        return true;
      }, TIMEOUT_MS);

    await kubectl("label", "namespace", "default", "pod-security.kubernetes.io/warn=restricted");
    const manifest = `${DEPLOY_DIRECTORY}kubernetes.yaml`;
    await kubectl("apply", "--validate=strict", "--warnings-as-errors", "--filename", manifest);
    const first = await eventually(uids, TIMEOUT_MS, "all pods exist before any is ready");
    for (const pod of PODS) await setReady(pod, pod !== "slotmesh-0");

    const path = "/api/v1/namespaces/default/pods/slotmesh-2";
    await eventually(
      () =>
        kubectl("delete", `--raw=${path}?dryRun=All`).then(
          () => false,
          (error: Error) => error.message.includes("waiting until"),
        ),
      "the policy is active",
    );
    const eviction = join(tempDir(scope), "eviction.json");
    await Bun.write(
      eviction,
      JSON.stringify({ apiVersion: "policy/v1", kind: "Eviction", metadata: { name: PODS[2] } }),
    );
    await expect(kubectl("create", `--raw=${path}/eviction`, "--filename", eviction)).rejects.toThrow(
      "disruption budget",
    );

    await kubectl("rollout", "restart", "statefulset/slotmesh");
    await untilWaitingFor("slotmesh-2", "slotmesh-0");
    expect(await uids()).toEqual(first);
    await setReady("slotmesh-0", true);
    await untilReplaced(first, [false, false, true]);

    // A pod that fails in the middle of an update pauses it too.
    await setReady("slotmesh-0", false);
    await setReady("slotmesh-2", true);
    await untilWaitingFor("slotmesh-1", "slotmesh-0");
    // A pod that is not ready is replaced, so an update can correct a setting that has stopped all hosts.
    await setReady("slotmesh-1", false);
    await untilReplaced(first, [false, true, true]);
    await setReady("slotmesh-1", true);
    await untilReplaced(first, [true, true, true]);

    const second = await uids();
    await kubectl("delete", "pods", "--all", "--wait=false");
    await untilReplaced(second, [true, true, true]);
  },
  { programs: ["etcd", "kube-apiserver", "kube-controller-manager", "kubectl"] },
);
