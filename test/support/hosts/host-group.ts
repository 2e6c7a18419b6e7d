// Several `slotmesh host` processes with the same command line, and the operator's view of them.
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Scope } from "../cleanup.ts";
import { Client, type ConnectOptions } from "../client.ts";
import { eventually } from "../eventually.ts";
import { MAIN } from "../install/runtimes.ts";
import { freePortRun } from "../ports.ts";
import { type Child, run, type SpawnOptions } from "../process.ts";
import { tempDir } from "../temp.ts";
import { TestCa, type TestCertificate, validDays } from "../tls.ts";
import type { Site, SiteFactory } from "./sites.ts";

/** Covers the start of all processes, a node timeout and a few full syncs on a busy machine. */
export const SETTLE_MS = 150_000;

const USERS = `user default off
user admin on >admin-password ~* &* +@all
user node on >node-password ~* &* +@all
user app on >app-password ~app:* +@read +@write +@connection
`;

export interface GroupOptions {
  /** Number of hosts in `--peers`. Default: 3. */
  readonly hosts?: number;
  /** Nodes per host. Default: 2. */
  readonly nodes?: number;
  /** True for TLS and ACL users. */
  readonly isSecure?: boolean;
  /** Further lines of a secure group's ACL file. */
  readonly users?: readonly string[];
  /** True if the nodes cannot save their ACL file. */
  readonly isReadOnly?: boolean;
  readonly hasProxy?: boolean;
  /** Default: false, because each start of a node would take seconds of CPU time. */
  readonly warmsUp?: boolean;
  /** Further arguments of every host. */
  readonly args?: readonly string[];
}

export interface ClusterNode {
  readonly id: string;
  readonly host: string;
  readonly port: number;
  readonly flags: readonly string[];
  readonly masterId: string | undefined;
  readonly hasSlots: boolean;
}

export class Host {
  child!: Child;

  constructor(
    private readonly group: HostGroup,
    readonly site: Site,
    readonly dir: string,
  ) {}

  start(args: readonly string[] = [], options?: SpawnOptions): this {
    const { address, bindAddress = address } = this.site;
    const own = ["--dir", this.dir, "--bind", bindAddress];
    if (bindAddress !== address) own.push("--cluster-announce-ip", address);
    this.child = this.site.spawn(
      [process.execPath, MAIN, "host", ...this.group.args(), ...own, ...args],
      options,
    );
    return this;
  }

  /** Returns the status and the body of a probe, or status 0 if the port is closed. */
  async probe(path: string): Promise<{ status: number; text: string }> {
    try {
      const url = `http://${this.site.address}:${this.group.httpPort}${path}`;
      const response = await fetch(url, { proxy: "", keepalive: false, signal: AbortSignal.timeout(5000) });
      return { status: response.status, text: await response.text() };
    } catch {
      return { status: 0, text: "" };
    }
  }

  async untilReady(): Promise<void> {
    const hasEnded = async (): Promise<boolean> =>
      !this.child.isRunning || (await this.probe("/ready")).status === 200;
    const isMet = await eventually(hasEnded, SETTLE_MS, "ready").catch(() => false);
    if (!isMet || !this.child.isRunning)
      throw new Error(`${this.site.name} is not ready:\n${this.group.logs()}`);
  }

  /** Sends SIGTERM, and rejects unless the host exits with 0. */
  async stop(): Promise<void> {
    this.child.kill("SIGTERM");
    const { code, output } = await this.child.exited;
    if (code !== 0) throw new Error(`${this.site.name} exited with ${code}:\n${output}`);
  }

  wipe(): void {
    rmSync(this.dir, { recursive: true });
  }
}

export class HostGroup {
  readonly hosts: Host[] = [];
  /** The settings of an administrator's connection. */
  readonly access: ConnectOptions = {};
  /** The certificate of all nodes. Undefined without TLS. */
  readonly certificate: TestCertificate | undefined;
  /** The ACL file of all nodes of a secure group. */
  readonly aclFile: string;
  readonly #configFile: string;
  readonly #cliFlags: readonly string[] = [];

  private constructor(
    private readonly scope: Scope,
    private readonly newSite: SiteFactory,
    private readonly options: GroupOptions,
    readonly port: number,
  ) {
    const dir = tempDir(scope);
    const lines = options.warmsUp ? [] : ["warm-up no"];
    // A save fails even for root, as on a read-only mount, because the name of its temporary file is too long.
    this.aclFile = join(dir, options.isReadOnly ? "users.acl".padStart(255, "x") : "users.acl");
    if (options.isSecure) {
      const certificate = (this.certificate = new TestCa(dir).issue("node", validDays(-1, 90)));
      writeFileSync(this.aclFile, USERS + (options.users ?? []).join("\n"));
      lines.push("tls-cluster yes", "tls-auth-clients no", `aclfile ${this.aclFile}`);
      lines.push("masteruser node", "masterauth node-password");
      lines.push(...Object.entries(certificate.flags).map((words) => words.join(" ")));
      const tls = { ca: certificate.pem.ca, checkServerIdentity: () => undefined };
      this.access = { tls, username: "admin", password: "admin-password" };
      this.#cliFlags = ["--tls", "--cacert", certificate.files.caCertFile, "--user", "admin"];
    }
    writeFileSync((this.#configFile = join(dir, "redis.conf")), `${lines.join("\n")}\n`);
  }

  /** Creates the hosts without starting them. */
  static async create(scope: Scope, newSite: SiteFactory, options: GroupOptions = {}): Promise<HostGroup> {
    // The ports are the HTTP port, the proxy port, the nodes' ports and one more for a further node.
    const group = new HostGroup(scope, newSite, options, (await freePortRun((options.nodes ?? 2) + 3)) + 2);
    for (let i = 0; i < (options.hosts ?? 3); i++) await group.addHost();
    return group;
  }

  get httpPort(): number {
    return this.port - 2;
  }

  get proxyPort(): number {
    return this.port - 1;
  }

  get running(): Host[] {
    return this.hosts.filter(({ child }) => child?.isRunning);
  }

  /** A host beyond the first `options.hosts` is not in `--peers`. */
  async addHost(): Promise<Host> {
    const host = new Host(this, await this.newSite(), join(tempDir(this.scope), "data"));
    this.hosts.push(host);
    return host;
  }

  args(): string[] {
    const { hosts = 3, nodes = 2, hasProxy, args = [] } = this.options;
    const peers = this.hosts.slice(0, hosts).map(({ site }) => `${site.name}:${this.port}`);
    const flags = { port: this.port, peers, nodes, memory: "2gb", "http-port": this.httpPort };
    return [
      this.#configFile,
      ...Object.entries(flags).flatMap(([name, value]) => [`--${name}`, String(value)]),
      ...(hasProxy ? ["--proxy-port", String(this.proxyPort)] : []),
      ...args,
    ];
  }

  async startAll(hosts = this.hosts): Promise<this> {
    await Promise.all(hosts.map((host) => host.start().untilReady()));
    return this;
  }

  /** Runs a subcommand as the administrator, against the first running host. */
  cli(...args: readonly string[]): ReturnType<typeof run> {
    const entry = ["--host", this.running[0]!.site.address, "--port", String(this.port)];
    const env = { REDISCLI_AUTH: this.access.password ?? "" };
    return run([process.execPath, MAIN, ...args, ...entry, ...this.#cliFlags], { env });
  }

  /** Runs `acl apply` with an edited copy of the ACL file. */
  applyUsers(edit: (text: string) => string): ReturnType<typeof run> {
    const path = `${this.#configFile}.acl`;
    writeFileSync(path, edit(readFileSync(this.aclFile, "utf8")));
    return this.cli("acl", "apply", path, "--yes");
  }

  /** Returns the addresses of the nodes and proxies that accept the login. */
  async accepting(username: string, password: string, hosts = this.running): Promise<string[]> {
    const { nodes = 2, hasProxy } = this.options;
    const ports = [
      ...Array.from({ length: nodes }, (_, i) => this.port + i),
      ...(hasProxy ? [this.proxyPort] : []),
    ];
    const tryLogin = (host: string, port: number): Promise<string[]> =>
      Client.open(port, { ...this.access, host, username, password }).then(
        (client) => (client.close(), [`${host}:${port}`]),
        () => [],
      );
    const results = hosts.flatMap(({ site }) => ports.map((port) => tryLogin(site.address, port)));
    return (await Promise.all(results)).flat();
  }

  /** Starts the host, and rejects if it accepts the login at any time before it is ready. */
  async startRefusing(host: Host, username: string, password: string): Promise<void> {
    let isReady = false;
    const ready = host
      .start()
      .untilReady()
      .finally(() => (isReady = true));
    const accepted: string[] = [];
    const probe = async (): Promise<boolean> => {
      const wasReady = isReady;
      accepted.push(...(await this.accepting(username, password, [host])));
      return wasReady;
    };
    await Promise.all([ready, eventually(probe, 2 * SETTLE_MS, "the host is ready")]);
    if (accepted.length > 0) throw new Error(`${username} has logged in at ${accepted.join(", ")}`);
  }

  /** Sends one request to a node as the administrator, and rejects on an error reply. */
  async must(node: { host: string; port: number }, ...words: readonly string[]): Promise<unknown> {
    const client = await Client.open(node.port, { ...this.access, host: node.host });
    return await client.must(...words).finally(() => client.close());
  }

  async nodes(viewer = this.running[0]!): Promise<ClusterNode[]> {
    const text = await this.must({ host: viewer.site.address, port: this.port }, "CLUSTER", "NODES");
    return Array.from(String(text).trim().split("\n"), (line) => {
      const [id = "", address = "", flags = "", master, , , , , slots] = line.split(" ");
      const [, host = "", port] = /^(.*):(\d+)@/.exec(address)!;
      const masterId = master === "-" ? undefined : master;
      return {
        id,
        host,
        port: Number(port),
        flags: flags.split(","),
        masterId,
        hasSlots: slots !== undefined,
      };
    });
  }

  /** Stops a host, starts it again and waits until it is ready. Returns the number of full syncs meanwhile. */
  async countFullSyncsOfRestart(host: Host, whileStopped = async (): Promise<void> => {}): Promise<number> {
    const count = async (hosts: readonly Host[]): Promise<number> =>
      (await Promise.all(hosts.map((each) => this.total(each, "sync_full")))).reduce((a, b) => a + b, 0);
    const before = await count(this.running.filter((each) => each !== host));
    await host.stop();
    await whileStopped();
    await host.start().untilReady();
    return (await count(this.running)) - before;
  }

  /** Returns the sum of a field of INFO over a host's nodes. */
  async total(host: Host, field: string): Promise<number> {
    const own = (await this.nodes(host)).filter((node) => node.host === host.site.address);
    const infos = await Promise.all(own.map((node) => this.must(node, "INFO")));
    return infos.reduce<number>(
      (sum, info) => sum + Number(new RegExp(`^${field}:(\\d+)`, "m").exec(String(info))![1]),
      0,
    );
  }

  /**
   * Waits until each running host is ready and has one master, and each shard has its copies on different hosts.
   * The check does not use the product's own.
   */
  async untilSafe(copies: number): Promise<void> {
    let nodes: ClusterNode[] = [];
    const isSafe = async (): Promise<boolean> => {
      const probes = await Promise.all(this.running.map((host) => host.probe("/ready")));
      nodes = await this.nodes().catch(() => []);
      const masters = nodes.filter(({ hasSlots }) => hasSlots);
      const hostsOf = (shard: readonly ClusterNode[]): string[] => shard.map(({ host }) => host).toSorted();
      const shards = masters.map((master) => [
        master,
        ...nodes.filter(({ masterId }) => masterId === master.id),
      ]);
      return (
        probes.every(({ status }) => status === 200) &&
        !nodes.some(({ flags }) => flags.some((flag) => /fail|noaddr|handshake/.test(flag))) &&
        Bun.deepEquals(hostsOf(masters), this.running.map(({ site }) => site.address).toSorted()) &&
        shards.flat().length === nodes.length &&
        shards.every((shard) => shard.length === copies && new Set(hostsOf(shard)).size === copies)
      );
    };
    await eventually(isSafe, SETTLE_MS, "safe").catch(() => {
      throw new Error(
        `the placement is not safe:\n${nodes.map((n) => JSON.stringify(n)).join("\n")}\n${this.logs()}`,
      );
    });
  }

  /** Returns the end of each host's output, for a failure message. */
  logs(): string {
    const tailOf = ({ site, child }: Host): string[] => [
      `--- ${site.name}`,
      ...(child?.output.split("\n").slice(-40) ?? []),
    ];
    return this.hosts.flatMap(tailOf).join("\n");
  }
}
