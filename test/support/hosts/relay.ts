// A network of loopback sites that a test can partition without root. A site listens on 127.0.0.x and announces
// 127.0.1.x, as behind NAT, and this process forwards every connection. A silenced connection behaves like TCP
// without packets: neither end notices anything, and all bytes and the close arrive once it resumes.
import { readdirSync, readlinkSync } from "node:fs";
import { connect, createServer, type Server, type Socket } from "node:net";
import type { Scope } from "../cleanup.ts";
import type { Child } from "../process.ts";
import { childrenOf, loopbackSites, type Site, type SiteFactory } from "./sites.ts";

const IDENTIFY_INTERVAL_MS = 50;

class RelayedConnection {
  /** The site that opened the connection. Undefined until it is needed. */
  source: Site | "client" | undefined;
  /** Silences only this connection, until the relay heals. */
  isSilenced = false;
  readonly sourcePort: number;
  #outgoing: Socket | undefined;
  #pending: (() => void)[] = [];

  constructor(
    private readonly incoming: Socket,
    readonly target: Site,
    readonly port: number,
    private readonly isPartitioned: (connection: RelayedConnection) => boolean,
    private readonly onClosed: (connection: RelayedConnection) => void,
  ) {
    this.sourcePort = incoming.remotePort!;
    this.#pass(() => {
      this.#outgoing = connect({ host: target.bindAddress!, port });
      this.#forward(this.#outgoing, () => incoming);
    });
    this.#forward(incoming, () => this.#outgoing!);
  }

  /** The port from which the target sees the connection come. */
  get outgoingPort(): number | undefined {
    return this.#outgoing?.localPort;
  }

  /** Delivers the pending bytes, unless the connection is still silent. */
  flush(): void {
    if (this.isSilenced || this.isPartitioned(this)) return;
    for (const deliver of this.#pending.splice(0)) deliver();
  }

  destroy(): void {
    this.#pending = [];
    this.incoming.destroy();
    this.#outgoing?.destroy();
  }

  #pass(deliver: () => void): void {
    this.#pending.push(deliver);
    this.flush();
  }

  #forward(from: Socket, to: () => Socket): void {
    from.setNoDelay(true);
    from.on("data", (chunk) => this.#pass(() => to().write(chunk)));
    from.on("error", () => {}); // a "close" event always follows an error
    from.on("close", () =>
      this.#pass(() => {
        to().end();
        this.onClosed(this);
      }),
    );
  }
}

interface Partition {
  readonly site: Site;
  readonly includesClients: boolean;
}

export class Relay {
  /** The ports that are forwarded. Set them before a site starts. */
  ports: readonly number[] = [];
  readonly #newLoopbackSite: SiteFactory;
  readonly #running = new Map<Site, { child: Child; listeners: Server[] }>();
  readonly #connections = new Set<RelayedConnection>();
  #partition: Partition | undefined;

  constructor(scope: Scope) {
    this.#newLoopbackSite = loopbackSites(scope);
    scope.defer(() => this.heal());
    // A stopping host still needs the network.
    scope.deferRemoval(() => {
      for (const site of this.#running.keys()) this.#stopListening(site);
      for (const connection of this.#connections) connection.destroy();
    });
  }

  readonly newSite: SiteFactory = async () => {
    const inner = await this.#newLoopbackSite();
    const address = inner.address.replace("127.0.0.", "127.0.1.");
    const site: Site = {
      name: address,
      address,
      bindAddress: inner.address,
      spawn: (command, options) => this.#listenFor(site, inner.spawn(command, options)),
      kill: () => inner.kill().then(() => this.#stopListening(site)),
      move: () => Promise.reject(new Error("a relayed site cannot change its address")),
    };
    return site;
  };

  /** Silences all connections between the site and the other sites, and optionally its clients, until `heal`. */
  async cutOff(site: Site, includesClients: boolean): Promise<void> {
    await this.#identifySources();
    const partition = (this.#partition = { site, includesClients });
    void (async () => {
      for (; this.#partition === partition; await Bun.sleep(IDENTIFY_INTERVAL_MS))
        await this.#identifySources();
    })();
  }

  /**
   * Finds a connection to a node, and identifies its source. Returns undefined if it has closed.
   * @param clientPort the port in the connection's `addr` in CLIENT LIST
   */
  async find(
    node: { host: string; port: number },
    clientPort: number,
  ): Promise<RelayedConnection | undefined> {
    await this.#identifySources();
    return [...this.#connections].find(
      ({ target, port, outgoingPort }) =>
        target.address === node.host && port === node.port && outgoingPort === clientPort,
    );
  }

  heal(): void {
    this.#partition = undefined;
    for (const connection of this.#connections) {
      connection.isSilenced = false;
      connection.flush();
    }
  }

  /** During a partition, a new connection waits until its source is known. */
  readonly #isPartitioned = ({ source, target }: RelayedConnection): boolean => {
    if (this.#partition === undefined) return false;
    const { site, includesClients } = this.#partition;
    if (source === "client") return includesClients && target === site;
    return source === undefined || (source === site) !== (target === site);
  };

  /** The ports of a site without a supervisor refuse connections. */
  #listenFor(site: Site, child: Child): Child {
    this.#stopListening(site);
    const forget = (connection: RelayedConnection): void => void this.#connections.delete(connection);
    const listeners = this.ports.map((port) =>
      createServer((socket) => {
        this.#connections.add(new RelayedConnection(socket, site, port, this.#isPartitioned, forget));
      }).listen(port, site.address),
    );
    this.#running.set(site, { child, listeners });
    void child.exited.then(() => this.#running.get(site)?.child === child && this.#stopListening(site));
    return child;
  }

  #stopListening(site: Site): void {
    for (const listener of this.#running.get(site)?.listeners ?? []) listener.close();
    this.#running.delete(site);
  }

  /** Every connection comes from 127.0.0.1, so only the process that owns the socket reveals the site. */
  async #identifySources(): Promise<void> {
    const unknown = [...this.#connections].filter(({ source }) => source === undefined);
    if (unknown.length === 0) return;
    const inodes = await readSocketInodes();
    const owners = new Map<string, Site>();
    for (const [site, { child }] of this.#running)
      for (const pid of [child.pid, ...childrenOf(child).values()])
        for (const file of openFilesOf(pid)) owners.set(file, site);
    for (const connection of unknown) {
      const inode = inodes.get(`${connection.sourcePort} ${connection.target.address}:${connection.port}`);
      if (inode === undefined) continue;
      connection.source = owners.get(`socket:[${inode}]`) ?? "client";
      connection.flush();
    }
  }
}

/** Returns the inode of each open TCP socket, by `LOCAL_PORT REMOTE_IP:REMOTE_PORT`. */
async function readSocketInodes(): Promise<Map<string, string>> {
  const inodes = new Map<string, string>();
  for (const line of (await Bun.file("/proc/net/tcp").text()).trim().split("\n").slice(1)) {
    const [, , localPort, remoteIp, remotePort, ...rest] = line.trim().split(/[ :]+/);
    const inode = rest[8]!;
    if (inode === "0") continue;
    const ip = Buffer.from(remoteIp!, "hex").toReversed().join(".");
    inodes.set(`${parseInt(localPort!, 16)} ${ip}:${parseInt(remotePort!, 16)}`, inode);
  }
  return inodes;
}

function openFilesOf(pid: number): string[] {
  const unlessGone = (read: () => string[]): string[] => {
    try {
      return read();
    } catch {
      return []; // the process has exited, or has closed the file
    }
  };
  const dir = `/proc/${pid}/fd`;
  return unlessGone(() => readdirSync(dir)).flatMap((fd) => unlessGone(() => [readlinkSync(`${dir}/${fd}`)]));
}
