// A machine whose node has a simulated bucket. Like `slotmesh server`, it becomes a standby after it was replaced.
import { StartError } from "../../../../src/io/serving/start-error.ts";
import type { Node } from "../../../../src/server/node.ts";
import { NodeBucket } from "../../../../src/server/persistence/bucket/node-bucket.ts";
import { bucketPartsOf } from "../../../../src/server/persistence/bucket/parts.ts";
import { BUCKET_URL, type BucketRoute, type SimulatedBucket } from "../../io/bucket.ts";
import { rootOf, type Simulation } from "../../io/simulation.ts";
import { type Directives, Server } from "../server.ts";

export class BucketServer extends Server {
  readonly directory = `${rootOf(this.host)}/data`;
  /** How long later starts wait for another server's lease. */
  timeoutMs = Infinity;
  /** The texts that `onError` has received. */
  readonly errors: string[] = [];
  /** Why the last process has failed to start. */
  startError: string | undefined;
  /** Called in each new process, before its node starts. */
  onSetUp: () => void = () => {};
  /** Called when a process begins to accept clients. */
  onReady: () => void = () => {};
  /** Called when a shutdown or a takeover has succeeded, before the node stops. */
  onShutdown: (isTakeover: boolean) => void = () => {};
  #link: NodeBucket | undefined;
  #isServing = false;
  /** True if the last process was replaced by another server. */
  #isStandby = false;

  constructor(
    sim: Simulation,
    number: number,
    readonly bucket: SimulatedBucket,
    directives: Directives = {},
  ) {
    super(sim, number);
    this.directives = { bucket: BUCKET_URL, dir: this.directory, save: "", ...directives };
    this.exitListeners.add(() => this.#onExit());
  }

  get isServing(): boolean {
    return this.#isServing;
  }

  get route(): BucketRoute {
    return this.bucket.route(this.host);
  }

  /** Returns a bucket_* field of INFO, read from the node itself. */
  field(name: string): unknown {
    return this.process!.within(() => this.#link?.infoFields.find(([each]) => each === name)?.[1]);
  }

  override start(): this {
    this.volume.makeDirectory(this.directory);
    return super.start();
  }

  /** The deletion is durable. */
  deleteDirectory(): void {
    this.sim.note(`* delete the directory of ${this.name}`);
    this.sim.disk.rmSync(this.directory, { recursive: true, force: true });
    this.volume.tree.sync(Infinity);
  }

  protected override setUp(node: Node): void {
    const { onShutdown } = node;
    const mayRequestTakeover = !this.#isStandby;
    let hasYielded = false;
    this.#isStandby = false;
    this.startError = this.#link = undefined;
    node.onShutdown = () => {
      this.#isStandby = hasYielded;
      this.onShutdown(hasYielded);
      onShutdown();
    };
    this.onSetUp();
    if (!node.config.hasBucket) return;
    const request = { save: false, now: true, force: false };
    this.#link = new NodeBucket(bucketPartsOf(node.layers), {
      store: this.bucket.storeOf(this.process!),
      host: this.name,
      mayRequestTakeover,
      timeoutMs: this.timeoutMs,
      onTakeoverRequested: () =>
        node.shutdown.request(request, (error) => (hasYielded = error === undefined)),
      onError: (text) => void this.errors.push(text),
    });
  }

  protected override onServing(): void {
    if (!this.isRunning) return; // the process was killed inside a system call
    this.#isServing = true;
    this.onReady();
  }

  protected override mayExitWith(cause: unknown): boolean {
    if (cause instanceof StartError) this.startError = cause.message;
    else this.#isStandby = this.#link?.lossText !== undefined;
    return cause instanceof StartError || this.#isStandby || super.mayExitWith(cause);
  }

  #onExit(): void {
    const { sim, starts } = this;
    this.#isServing = false;
    const standBy = (): void => void (this.starts === starts && this.start());
    if (this.#isStandby) void sim.spawn(sim.sleep(1).then(standBy));
  }
}
