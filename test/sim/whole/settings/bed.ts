// A cluster whose machines have their configuration on a volume of its own, and operators on further machines.
import { LiveCluster } from "../../../../src/admin/live-cluster.ts";
import { addNode } from "../../../../src/admin/membership/add-node.ts";
import { drain } from "../../../../src/admin/membership/drain.ts";
import type { OperatorUi } from "../../../../src/admin/operator-ui.ts";
import { setEverywhere } from "../../../../src/admin/settings/set.ts";
import { applyUsers } from "../../../../src/admin/users/apply.ts";
import { parseUsersFile } from "../../../../src/admin/users/definitions.ts";
import { OperatorError } from "../../../../src/client/errors.ts";
import type { Target } from "../../../../src/client/resp-client.ts";
import type { Plain } from "../../../support/resp.ts";
import type { Volume } from "../../io/disk.ts";
import { Process } from "../../io/scheduler.ts";
import type { Simulation } from "../../io/simulation.ts";
import type { Cluster } from "../cluster.ts";
import { PORT } from "../connection.ts";
import type { Server } from "../server.ts";
import { start, startCluster } from "../steps.ts";

/** The scenario's own connections use the default user. */
const OWN_USERS =
  "user default on nopass ~* &* +@all\nuser node on >node ~* +ping +psync +replconf +cluster\n";

export const usersFile = (...names: readonly string[]): string =>
  OWN_USERS + names.map((name) => `user ${name} on >secret ~* &* +@all\n`).join("");

export class SettingsBed {
  /** True to include the plans in the output of operations. */
  showsPlans = false;
  #operatorCount = 0;

  private constructor(
    readonly sim: Simulation,
    readonly cluster: Cluster,
    /** Has the ACL file of all nodes. */
    readonly etc: Volume,
  ) {}

  /** The nodes start with the users `kept` and `revoked`. */
  static async start(sim: Simulation, { masters = 3, replicas = 1, isWritable = false } = {}) {
    const etc = sim.disk.volume("/etc");
    const directives = { aclfile: "/etc/users.acl", masteruser: "node", masterauth: "node" };
    etc.write("users.acl", usersFile("kept", "revoked"));
    if (!isWritable) etc.capacityBytes = 0;
    return new SettingsBed(sim, await startCluster(sim, { masters, replicas, directives }), etc);
  }

  get servers(): Server[] {
    return this.cluster.servers;
  }

  editFile(text: string): void {
    this.etc.write("users.acl", text);
  }

  /** Returns the address of a further machine. */
  newOperator(): string {
    return `127.0.1.${200 + (this.#operatorCount++ % 40)}`;
  }

  /** Runs `slotmesh acl apply`, and returns its output. */
  apply(text: string, entry = this.servers[0]!, operator = this.newOperator()): Promise<string> {
    return this.#operate(entry, operator, async (target, ui) => {
      const cluster = await LiveCluster.connect(target, 1000);
      await applyUsers(cluster, parseUsersFile(text, "users.acl"), ui, "save").finally(() => cluster.close());
    });
  }

  /** Runs `slotmesh config set`, and returns its output. */
  set(name: string, value: string, entry = this.servers[0]!): Promise<string> {
    return this.#operate(entry, this.newOperator(), (target, ui) =>
      setEverywhere(target, { name, value, ifUnchanged: "save" }, ui),
    );
  }

  /** Runs `slotmesh add-node` for a new replica of the first master. */
  async addNode(server?: Server): Promise<void> {
    const added = server ?? (await this.cluster.startServer());
    await this.tryAddNode(added);
    this.cluster.shards[0]!.push(added);
    await this.cluster.untilHealthy();
  }

  /** Like `addNode`, for a run that may fail. Returns its output. */
  tryAddNode(added: Server): Promise<string> {
    const [shard] = this.cluster.shards;
    const options = {
      node: `${added.host}:${PORT}`,
      by: "slots",
      weights: new Map(),
      replicaOf: shard![0]!.id,
    } as const;
    return this.#operate(shard![0]!, this.newOperator(), async (target, ui) =>
      addNode(await LiveCluster.connect(target), options, ui),
    );
  }

  /** Runs `slotmesh drain`, and returns its output. */
  drain(server: Server): Promise<string> {
    return this.#operate(this.servers[0]!, this.newOperator(), async (target, ui) =>
      drain(
        await LiveCluster.connect(target),
        { node: server.id, by: "slots", weights: new Map(), replicaOf: undefined },
        ui,
      ),
    );
  }

  #operate(
    entry: Server,
    host: string,
    run: (target: Target, ui: OperatorUi) => Promise<void>,
  ): Promise<string> {
    const { sim } = this;
    const lines: string[] = [];
    const ui: OperatorUi = {
      interruptMessage: undefined,
      cleanUp: async () => {},
      confirm: async (plan) => {
        if (this.showsPlans) lines.push(plan);
        return true;
      },
      printLine: (line) => void lines.push(line),
      showProgress: () => {},
    };
    const record = (error: unknown): void => {
      if (!(error instanceof OperatorError)) throw error;
      lines.push(error.message);
    };
    return new Promise((resolve) => {
      const finish = (): void => {
        sim.note(`* ${host}: ${lines.join(" / ")}`);
        sim.driver.post(() => resolve(lines.join("\n")));
      };
      new Process(sim.scheduler, host).post(
        () => void sim.spawn(run({ host: entry.host, port: PORT }, ui).catch(record).then(finish)),
      );
    });
  }

  async restartAll(): Promise<void> {
    for (const server of this.servers) await server.must("CLUSTER", "SAVECONFIG");
    for (const server of this.servers) server.losePower();
    await Promise.all(this.servers.map((server) => start(this.sim, server)));
    await this.cluster.untilHealthy();
  }

  /** Returns the users of each node, apart from the nodes' own. */
  usersByNode(): Promise<string[]> {
    return Promise.all(
      this.servers.map(async (server) => {
        const names = (await server.must("ACL", "USERS")) as string[];
        return names.filter((name) => name !== "default" && name !== "node").join(" ");
      }),
    );
  }

  async valuesOf(name: string): Promise<Set<Plain | undefined>> {
    const replies = await Promise.all(this.servers.map((server) => server.must("CONFIG", "GET", name)));
    return new Set(replies.map((reply) => (reply as Plain[])[1]));
  }
}

/** Returns the replies to AUTH and to a command that reads keys. */
export async function tryLogin(server: Server, user: string, password = "secret"): Promise<Plain[]> {
  const connection = server.connect();
  const replies = await connection.pipeline([["AUTH", user, password], ["DBSIZE"]], 20_000);
  connection.close();
  return replies;
}

/** Starts the server, and returns the first reply to a login, which is attempted from the first instant. */
export async function firstLogin(sim: Simulation, server: Server, user: string, password?: string) {
  server.start();
  let reply: Plain | undefined;
  const isAnswered = async () => (reply = (await tryLogin(server, user, password))[0]) !== "-NOREPLY";
  await sim.until(`${server.name} answers a login`, isAnswered, 30_000, 0);
  return reply;
}
