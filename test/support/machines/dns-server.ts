// The DNS server of the simulated machines: dnsmasq with a hosts file that the test changes.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Scope } from "../cleanup.ts";
import { type Child, spawn } from "../process.ts";
import { tempDir } from "../temp.ts";

export class DnsServer {
  readonly #records = new Map<string, readonly string[]>();
  /** The latest reload. Reloads run one at a time, because two pending signals are delivered as one. */
  #reloaded = Promise.resolve();

  private constructor(
    private readonly child: Child,
    private readonly file: string,
  ) {}

  /** Starts a server without records. Answers have a TTL of 0, and an unknown name gets NXDOMAIN. */
  static async start(scope: Scope, address: string): Promise<DnsServer> {
    const file = join(tempDir(scope), "records");
    writeFileSync(file, "");
    const child = spawn(scope, [
      ..."dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts --local=/#/".split(" "),
      "--bind-interfaces",
      `--listen-address=${address}`,
      `--addn-hosts=${file}`,
    ]);
    await child.waitForOutput(`read ${file}`);
    return new DnsServer(child, file);
  }

  /** Replaces the addresses of a name, and waits until the server answers with them. No address removes it. */
  set(name: string, ...addresses: readonly string[]): Promise<void> {
    this.#records.set(name, addresses);
    this.#reloaded = this.#reloaded.then(() => this.#reload());
    return this.#reloaded;
  }

  async #reload(): Promise<void> {
    const lines = [...this.#records].flatMap(([name, all]) => all.map((address) => `${address} ${name}\n`));
    writeFileSync(this.file, lines.join(""));
    const from = this.child.output.length;
    this.child.kill("SIGHUP");
    await this.child.waitForOutput(`read ${this.file}`, undefined, from);
  }
}
