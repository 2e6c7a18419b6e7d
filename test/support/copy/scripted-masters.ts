// A cluster of fake nodes for the tests of the writer. The first node owns all slots. The nodes answer the writer's
// own queries, and a test scripts the replies to everything else.
import type { Deployment } from "../../../src/copy/deployment.ts";
import { TargetWriter } from "../../../src/copy/target/writer.ts";
import { ALL_SLOTS } from "../../../src/admin/node-view.ts";
import type { Scope } from "../cleanup.ts";
import { FakeTarget, type Responder } from "../migration/fake-target.ts";

/** Returns the reply to a command, such as `SET a 1`, or undefined to stay silent. */
export type Script = (command: string) => ReturnType<Responder>;

export const OK = "+OK\r\n";
const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;
const idOf = (index: number): string => String(index).repeat(40);

export class ScriptedMasters {
  readonly nodes: FakeTarget[] = [];
  /** The scripted commands that each node has received. */
  readonly received: string[][] = [];
  /** The part of each node's line in CLUSTER NODES after its address. */
  readonly roles: string[] = [];
  /** The target's clock minus the real time. */
  skewMs = 0;

  private constructor(private readonly scope: Scope) {}

  static async start(scope: Scope, ...scripts: readonly Script[]): Promise<ScriptedMasters> {
    const masters = new ScriptedMasters(scope);
    for (const [index, script] of scripts.entries()) {
      masters.received.push([]);
      masters.roles.push(`master - 0 0 1 connected${index === 0 ? " 0-16383" : ""}`);
      masters.nodes.push(await FakeTarget.start(scope, () => masters.#answer(index, script)));
    }
    return masters;
  }

  /** Returns a MOVED or ASK error that names a node. The writer ignores the slot of a redirect. */
  redirect(kind: "MOVED" | "ASK", index: number): string {
    return `-${kind} 1 127.0.0.1:${this.nodes[index]!.port}\r\n`;
  }

  makeReplica(index: number, masterIndex: number): void {
    this.roles[index] = `slave ${idOf(masterIndex)} 0 0 1 connected`;
  }

  /** Opens a writer that knows only the first node. */
  async openWriter(replyTimeoutMs?: number): Promise<TargetWriter> {
    const target = { host: "127.0.0.1", port: this.nodes[0]!.port };
    const deployment: Deployment = {
      entry: target,
      isCluster: true,
      shards: [
        {
          nodeId: idOf(0),
          address: `${target.host}:${target.port}`,
          target,
          slots: [ALL_SLOTS],
          openSlots: [],
          migratingSlots: [],
          product: undefined,
          version: undefined,
        },
      ],
    };
    const writer = await TargetWriter.open(deployment, replyTimeoutMs);
    this.scope.defer(() => writer.close());
    return writer;
  }

  #answer(index: number, script: Script): ReturnType<Responder> {
    const command = this.nodes[index]!.words.at(-1)!.join(" ");
    if (command === "CLUSTER NODES") return bulk(this.#view(index));
    if (command === "TIME") return `*2\r\n${bulk(String((Date.now() + this.skewMs) / 1000))}${bulk("0")}`;
    if (command === "PING" || command === "INFO replication") return OK;
    this.received[index]!.push(command);
    return script(command);
  }

  #view(myself: number): string {
    const line = ({ port }: FakeTarget, index: number): string =>
      `${idOf(index)} 127.0.0.1:${port}@1 ${index === myself ? "myself," : ""}${this.roles[index]}\n`;
    return this.nodes.map(line).join("");
  }
}
