// A real redis-server at an address that a test intercepts. It counts the bytes that escape the interception.
import { execFileSync } from "node:child_process";
import type { Scope } from "../cleanup.ts";
import { startRedis } from "../servers.ts";

const INFO_REQUEST = "*1\r\n$4\r\nINFO\r\n";

export async function startWitness(scope: Scope) {
  const { port } = await startRedis(scope);
  const call = (...words: string[]) => String(execFileSync("redis-cli", ["-p", String(port), ...words]));
  call("CONFIG", "RESETSTAT");
  return {
    port,
    url: `redis://127.0.0.1:${port}`,
    /** Returns the number of bytes that the server has received since the last call. */
    takeInputBytes() {
      const bytes = Number(/total_net_input_bytes:(\d+)/.exec(call("INFO"))![1]);
      call("CONFIG", "RESETSTAT");
      return bytes - INFO_REQUEST.length;
    },
  };
}
