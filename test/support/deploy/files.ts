// Reads the shipped deployment files, and derives from them what each platform would run.
import { readFileSync } from "node:fs";
import { parse, parseAllDocuments } from "yaml";
import { ROOT } from "../servers.ts";

export const DEPLOY_DIRECTORY = `${ROOT}docs/deploy/`;
const read = (file: string): string => readFileSync(`${DEPLOY_DIRECTORY}${file}`, "utf8");

type Variables = Readonly<Record<string, string>>;

/** What a container engine needs to start the image. */
export interface ContainerSpec {
  /** The arguments of the image's entry point. */
  readonly args: readonly string[];
  readonly env: Variables;
  /** Read-only files: the contents by absolute path. */
  readonly files: Variables;
  /** The mount point of the persistent volume. */
  readonly volumePath: string;
  readonly memoryLimitBytes: number;
  readonly gracePeriodMs: number;
}

/** Replaces each match of `reference`, whose first group is a variable's name. Throws for an unset variable. */
function expand(text: string, reference: RegExp, variables: Variables): string {
  return text.replaceAll(reference, (_, name: string) => found(variables[name], `the variable ${name}`));
}

function found<T>(value: T | undefined, what: string): T {
  if (value === undefined) throw new Error(`${what} is missing`);
  return value;
}

/** Parses an integer with a unit, such as `8Gi`. */
function withUnit(text: string, units: Readonly<Record<string, number>>): number {
  return Number.parseInt(text) * found(units[text.replace(/^\d+/, "")], `the unit of ${text}`);
}

/** Returns the argument of the last instruction of this name in the Dockerfile. */
export function dockerInstruction(name: string): string {
  const lines = readFileSync(`${ROOT}Dockerfile`, "utf8").split("\n");
  return found(
    lines.findLast((line) => line.startsWith(`${name} `)),
    name,
  ).slice(name.length + 1);
}

/** Returns the arguments that the systemd unit passes to slotmesh. */
export function unitArguments(environment: Variables): string[] {
  const [, line] = /^ExecStart=\S+ (.*)$/m.exec(read("slotmesh.service").replaceAll("\\\n", " ")) ?? [];
  const defaults = unitSetting("slotmesh.service", "Environment").map((word) => word.split("="));
  const variables: Variables = { ...Object.fromEntries(defaults), ...environment };
  // systemd splits the value of a variable without braces into words.
  return expand(found(line, "ExecStart"), /\$(\w+)/g, variables)
    .trim()
    .split(/ +/)
    .map((word) => expand(word, /\$\{(\w+)\}/g, variables));
}

/** Returns the words of all lines of a systemd unit that assign this setting. */
export function unitSetting(unit: string, name: string): string[] {
  const lines = read(unit).matchAll(new RegExp(`^${name}=(.*)$`, "gm"));
  return Array.from(lines, ([, value]) => value!.split(" ")).flat();
}

/** Returns the shell scripts of the backup service, in the order in which systemd runs them. */
export function backupScripts(): string[] {
  const commands = read("slotmesh-backup.service").matchAll(/^ExecStart\w*=\/bin\/sh -c '(.*)'$/gm);
  return Array.from(commands, ([, script]) => script!.replaceAll(/([$%])\1/g, "$1"));
}

interface ComposeFile {
  readonly configs: Readonly<Record<string, { content: string }>>;
  readonly services: Readonly<
    Record<
      string,
      {
        hostname: string;
        command: string;
        configs: { source: string; target: string }[];
        volumes: [string];
        ports: [string];
        mem_limit: string;
        stop_grace_period: string;
        healthcheck: { test: [kind: string, script: string] };
      }
    >
  >;
}

export interface ComposeService extends ContainerSpec {
  readonly name: string;
  readonly hostname: string;
  /** The container's side of the published port. */
  readonly publishedPort: number;
  readonly healthCheck: readonly string[];
}

export function composeServices(environment: Variables): ComposeService[] {
  const { services, configs } = parse(read("compose.yaml"), { merge: true }) as ComposeFile;
  const contentOf = (name: string): string =>
    expand(found(configs[name], name).content, /\$\{(\w+)(?::\?[^}]*)?\}/g, environment);
  return Object.entries(services).map(([name, service]) => ({
    name,
    hostname: service.hostname,
    args: service.command.split(" "),
    env: {},
    files: Object.fromEntries(service.configs.map(({ source, target }) => [target, contentOf(source)])),
    volumePath: service.volumes[0].split(":")[1]!,
    memoryLimitBytes: withUnit(service.mem_limit, { m: 2 ** 20, g: 2 ** 30 }),
    gracePeriodMs: withUnit(service.stop_grace_period, { s: 1000, m: 60_000 }),
    publishedPort: Number(service.ports[0].split(":").at(-1)),
    healthCheck: ["sh", "-c", service.healthcheck.test[1].replaceAll("$$", "$")],
  }));
}

export interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string };
  readonly periodSeconds: number;
  readonly timeoutSeconds?: number;
  readonly failureThreshold: number;
}

export type ProbeName = "startupProbe" | "livenessProbe" | "readinessProbe";

interface PodContainer extends Readonly<Record<ProbeName, Probe>> {
  readonly args: string[];
  readonly lifecycle: { preStop: { exec: { command: string[] } } };
  readonly env: { name: string; value?: string; valueFrom?: { fieldRef: { fieldPath: string } } }[];
  readonly ports: { name: string; containerPort: number }[];
  readonly resources: { limits: { memory: string } };
  readonly volumeMounts: { name: string; mountPath: string }[];
}

/** The fields of each kind of object that the tests read. */
interface Kinds {
  ConfigMap: { data: Variables };
  Service: {
    spec: { clusterIP?: string; publishNotReadyAddresses?: boolean; ports: [{ targetPort: string }] };
  };
  ValidatingAdmissionPolicy: { spec: { matchConstraints: { objectSelector: object } } };
  ValidatingAdmissionPolicyBinding: {
    spec: { policyName: string; validationActions: string[]; paramRef: { selector: object } };
  };
  StatefulSet: {
    spec: {
      serviceName: string;
      replicas: number;
      selector: object;
      podManagementPolicy?: string;
      volumeClaimTemplates: [{ metadata: { name: string } }];
      template: {
        spec: {
          terminationGracePeriodSeconds: number;
          containers: [PodContainer];
          volumes: [
            {
              name: string;
              projected: { sources: { configMap?: { name: string }; secret?: { name: string } }[] };
            },
          ];
        };
      };
    };
  };
}

export function kubernetesObject<Kind extends keyof Kinds>(kind: Kind, name: string): Kinds[Kind] {
  const objects = parseAllDocuments(read("kubernetes.yaml")).map(
    (document) => document.toJS() as Kinds[Kind] & { kind: string; metadata: { name: string } },
  );
  return found(
    objects.find((object) => object.kind === kind && object.metadata.name === name),
    `${kind} ${name}`,
  );
}

export const STATEFUL_SET = kubernetesObject("StatefulSet", "slotmesh").spec;
export const [POD_CONTAINER] = STATEFUL_SET.template.spec.containers;

export function podPort(name: string): number {
  return found(
    POD_CONTAINER.ports.find((port) => port.name === name),
    `the port ${name}`,
  ).containerPort;
}

/**
 * Returns the container of one pod.
 * @param fields the pod's fields for the downward API, such as `status.podIP`
 * @param secrets the keys of each Secret, by the Secret's name
 */
export function podContainer(fields: Variables, secrets: Readonly<Record<string, Variables>>): ContainerSpec {
  const reference = /\$\((\w+)\)/g;
  const env: Record<string, string> = {};
  for (const { name, value = "", valueFrom } of POD_CONTAINER.env)
    env[name] =
      valueFrom === undefined
        ? expand(value, reference, env)
        : found(fields[valueFrom.fieldRef.fieldPath], name);
  const pathOf = (volume: string): string =>
    found(
      POD_CONTAINER.volumeMounts.find(({ name }) => name === volume),
      `the mount of ${volume}`,
    ).mountPath;
  const { volumes, terminationGracePeriodSeconds } = STATEFUL_SET.template.spec;
  const [{ name, projected }] = volumes;
  const files = projected.sources.flatMap(({ configMap, secret }) =>
    Object.entries(
      configMap === undefined
        ? found(secrets[secret!.name], `the Secret ${secret!.name}`)
        : kubernetesObject("ConfigMap", configMap.name).data,
    ),
  );
  return {
    args: POD_CONTAINER.args.map((arg) => expand(arg, reference, env)),
    env,
    files: Object.fromEntries(files.map(([key, text]) => [`${pathOf(name)}/${key}`, text])),
    volumePath: pathOf(STATEFUL_SET.volumeClaimTemplates[0].metadata.name),
    memoryLimitBytes: withUnit(POD_CONTAINER.resources.limits.memory, { Mi: 2 ** 20, Gi: 2 ** 30 }),
    gracePeriodMs: terminationGracePeriodSeconds * 1000,
  };
}

export function alertRules(): { alert: string; expr: string }[] {
  const { groups } = parse(read("alerts.yaml")) as { groups: { rules: { alert: string; expr: string }[] }[] };
  return groups.flatMap(({ rules }) => rules);
}
