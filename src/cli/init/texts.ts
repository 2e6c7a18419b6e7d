// Formats the commands that remain after a run of `slotmesh init`.
import { join } from "node:path";
import { shellWord } from "../../admin/text/redis-cli.ts";
import { addressText } from "../../client/address.ts";
import { isIpv6 } from "../../cluster/ip-address.ts";
import type { Applications } from "./applications.ts";
import type { InitDirectory } from "./directory.ts";
import { HOST_CONFIG, peersOf, PROFILE_FILE, SECRET_FILE, SHARED_FILES } from "./folders.ts";
import { folderOf, type InitHost, type InitPlan, proxyPortOf } from "./plan.ts";

const CONFIG_DIR = "/etc/slotmesh";

/** What a run has added to the directory. */
interface Added {
  readonly hosts: readonly InitHost[];
  readonly hasPods: boolean;
  readonly applications: Applications;
  readonly isFirstRun: boolean;
}

export function nextSteps(
  { path, written }: InitDirectory,
  plan: InitPlan,
  { hosts: starting, hasPods, applications, isFirstRun }: Added,
  guarantees: readonly string[],
  hasPinnedDatabases: boolean,
): string {
  // scp reads a colon before the first slash as the end of a host name.
  const local = (name: string): string => shellWord(join(path, name).replace(/^(?=-|[^/]*:)/, "./"));
  const remote = ({ host }: InitHost): string =>
    shellWord(`${isIpv6(host) ? `[${host}]` : host}:${CONFIG_DIR}`);
  const updates = plan.hosts.flatMap((host) => {
    const names = ["node.key", "node.crt", ...SHARED_FILES].map((name) => `${folderOf(plan, host)}/${name}`);
    const changed = starting.includes(host) ? [] : names.filter((name) => written.has(name));
    return changed.length === 0 ? [] : `scp ${changed.map(local).join(" ")} ${remote(host)}/`;
  });
  const proxyFlagOf = (host: InitHost): string => `--proxy-port ${proxyPortOf(host)}`;
  const startOf = (host: InitHost): string =>
    `slotmesh host ${CONFIG_DIR}/${HOST_CONFIG} --dir /var/lib/slotmesh --bind ${host.host} --port ${host.port} --peers ${shellWord(peersOf(plan))} ${proxyFlagOf(host)}`;
  const kubectl = `kubectl --namespace ${plan.namespace}`;
  const inPod = `REDISCLI_AUTH=$(cat) slotmesh doctor --profile ${CONFIG_DIR}/${PROFILE_FILE}`;
  const [first] = plan.hosts;
  const endpoint = first === undefined ? "slotmesh:7000" : addressText(first);
  const proxy =
    first === undefined ? "slotmesh-proxy:6379" : addressText({ ...first, port: proxyPortOf(first) });
  const exportUrl = (user: string, urlPath: string): string =>
    `export REDIS_URL="rediss://${user}:$(cat ${local(`${user}.password`)})@${proxy}${urlPath}"`;
  return [
    written.size === 0
      ? `${local("")} is up to date.\n`
      : `Wrote ${local("")}. Keep it private, and back it up: it has the CA's key and the passwords.\n`,
    step(
      "Copy each new folder to its host",
      starting.map((host) => `scp -rp ${local(folderOf(plan, host))} ${remote(host)}`),
    ),
    step("Run each command on its host", starting.map(startOf)),
    ...starting
      .slice(0, 1)
      .map(
        (host) =>
          `With systemd instead, add the host's proxy to ${CONFIG_DIR}/host.env, as in FLAGS=${proxyFlagOf(host)}.\n` +
          `Then run 'chown -R slotmesh ${CONFIG_DIR}', and start slotmesh.service.\n`,
      ),
    step(
      "Copy the changed files. Running nodes reload a certificate, and read the other files at a restart",
      updates,
    ),
    step(
      "Give the running cluster its new users",
      isFirstRun || applications.size === 0
        ? []
        : [`slotmesh acl apply ${local("users.acl")} --profile ${local(PROFILE_FILE)}`],
    ),
    step(
      "Check the cluster",
      first === undefined ? [] : [`slotmesh doctor --profile ${local(PROFILE_FILE)}`],
    ),
    step(
      `Apply the Secret${hasPods ? " and the manifest, with your image" : ""}. Then check the pods`,
      plan.namespace === undefined
        ? []
        : [
            `${kubectl} apply -f ${local(SECRET_FILE)}${hasPods ? " -f docs/deploy/kubernetes.yaml" : ""}`,
            `${kubectl} exec -i slotmesh-0 -- sh -c '${inPod}' < ${local("admin.password")}`,
          ],
    ),
    `With the settings in ${local("shared.conf")}:\n${guarantees.map((line) => `- ${line}\n`).join("")}`,
    step(
      hasPinnedDatabases
        ? "Without a cluster client, use the --proxy-port of any host, and give each application a database from 1 up"
        : "Without a cluster client, use the --proxy-port of any host. A database from 1 up needs cluster-pinned-databases",
      applications.size > 0
        ? Array.from(applications, ([user, database]) => exportUrl(user, `/${database}`))
        : [exportUrl("app", hasPinnedDatabases ? "/1" : "")],
    ),
    `Cluster clients connect to rediss://app:PASSWORD@${endpoint}, with the password in ${local("app.password")}. All clients must trust ${local("ca.crt")}.\n`,
  ]
    .filter(Boolean)
    .join("\n");
}

const step = (title: string, commands: readonly string[]): string =>
  commands.length === 0 ? "" : `${title}:\n${commands.map((command) => `  ${command}\n`).join("")}`;
