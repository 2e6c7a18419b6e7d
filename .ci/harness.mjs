// A RESP2 client, child processes and polling for scenarios.mjs. Uses only Node's built-in modules.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";

export const HOST = "127.0.0.1";
/** Long enough for a process that starts under an emulator on a busy machine. */
const WAIT_MS = 180_000;

/** Polls `condition` until it returns a truthy value, and returns that value. An exception counts as false. */
export async function until(what, condition) {
  const endAtMs = performance.now() + WAIT_MS;
  let cause;
  do {
    try {
      const result = await condition();
      if (result) return result;
    } catch (error) {
      cause = error;
    }
    await sleep(100);
  } while (performance.now() < endAtMs);
  throw new Error(`timed out waiting until ${what}`, { cause });
}

/** Resolves to a TCP server on a free port. */
export async function listen(onConnection) {
  const server = createServer(onConnection).listen(0, HOST).unref();
  await once(server, "listening");
  return server;
}

export async function freePorts(count) {
  const servers = await Promise.all(Array.from({ length: count }, () => listen()));
  const ports = servers.map((server) => server.address().port);
  await Promise.all(servers.map((server) => once(server.close(), "close")));
  return ports;
}

/** Returns the reply at `start` and the position after it, or undefined if the reply is incomplete. */
function parseReply(input, start) {
  const lineEnd = input.indexOf("\r\n", start);
  if (lineEnd < 0) return undefined;
  const [type, line] = [input[start], input.slice(start + 1, lineEnd)];
  let end = lineEnd + 2;
  if (type === "+") return { value: line, end };
  if (type === "-") return { value: new Error(line), end };
  const number = Number(line);
  if (type === ":") return { value: number, end };
  if (number < 0) return { value: null, end };
  if (type === "$")
    return input.length < end + number + 2
      ? undefined
      : { value: input.slice(end, end + number), end: end + number + 2 };
  const items = [];
  while (items.length < number) {
    const item = parseReply(input, end);
    if (item === undefined) return undefined;
    items.push(item.value);
    end = item.end;
  }
  return { value: items, end };
}

export class ConnectionClosedError extends Error {}

/** Pipelines its calls, and never reconnects. Strings have one character per byte. */
export class Client {
  #socket;
  #input = "";
  #pending = [];

  static async open(url) {
    const { hostname, port, password } = new URL(url);
    const socket = connect({ host: hostname, port: Number(port), noDelay: true });
    await once(socket, "connect");
    const client = new Client(socket);
    if (password !== "") await client.call("AUTH", password);
    return client;
  }

  constructor(socket) {
    this.#socket = socket.setEncoding("latin1");
    socket.on("data", (chunk) => this.#onData(chunk)).on("error", () => {});
    socket.on("close", () => {
      for (const { reject } of this.#pending.splice(0)) reject(new ConnectionClosedError(socket.errored));
    });
  }

  /** Rejects with an error reply, or with a ConnectionClosedError. */
  call(...args) {
    if (this.#socket.destroyed) return Promise.reject(new ConnectionClosedError(this.#socket.errored));
    const bulks = args.map((arg) => `$${String(arg).length}\r\n${arg}\r\n`);
    this.#socket.cork();
    this.#socket.write(`*${args.length}\r\n${bulks.join("")}`, "latin1");
    process.nextTick(() => this.#socket.uncork());
    return new Promise((resolve, reject) => this.#pending.push({ resolve, reject }));
  }

  close() {
    this.#socket.destroy();
  }

  #onData(chunk) {
    this.#input += chunk;
    for (let reply; (reply = parseReply(this.#input, 0)); this.#input = this.#input.slice(reply.end)) {
      const { resolve, reject } = this.#pending.shift();
      (reply.value instanceof Error ? reject : resolve)(reply.value);
    }
  }
}

/** Runs `use` with a new connection. */
export async function withClient(url, use) {
  const client = await Client.open(url);
  try {
    return await use(client);
  } finally {
    client.close();
  }
}

export const ask = (url, ...args) => withClient(url, (client) => client.call(...args));

/** Resolves to the fields of INFO, or of CLUSTER INFO. */
export async function fieldsOf(url, ...command) {
  const lines = (await ask(url, ...command)).split("\r\n");
  return Object.fromEntries(lines.map((line) => line.split(":")));
}

export class Child {
  /** Standard output and standard error. */
  output = "";
  #hasExited = false;

  constructor([program, ...args], env = {}) {
    this.process = spawn(program, args, { env: { ...process.env, ...env } });
    this.process.on("error", (error) => (this.output += error.message));
    for (const stream of [this.process.stdout, this.process.stderr])
      stream.setEncoding("utf8").on("data", (chunk) => (this.output += chunk));
    this.process.on("close", () => (this.#hasExited = true));
  }

  /** Resolves to the match. Rejects if the process exits without it. */
  async printed(pattern) {
    await until(`a process prints ${pattern}`, () => this.#hasExited || pattern.test(this.output));
    const match = pattern.exec(this.output);
    if (match === null) throw new Error(`a process exited before it printed ${pattern}`);
    return match;
  }

  /** Resolves to the exit code, or to the name of the signal. */
  async exited() {
    await until("a process exits", () => this.#hasExited);
    return this.process.exitCode ?? this.process.signalCode;
  }

  async kill() {
    this.process.kill("SIGKILL");
    await this.exited();
  }
}
