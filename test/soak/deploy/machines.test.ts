// Tests the simulated machines of support/machines/, on which the deployment tests depend.
import { expect } from "bun:test";
import { lookup } from "node:dns/promises";
import { connect } from "node:net";
import { eventually } from "../../support/eventually.ts";
import { testOnMachines } from "../../support/machines/isolation.ts";
import { mustRun } from "../../support/machines/shell.ts";

const LISTEN = `Bun.listen({ hostname: "0.0.0.0", port: 80, socket: { data() {} } }); console.log("listening")`;

function accepts(host: string): Promise<boolean> {
  const socket = connect({ host, port: 80 });
  return new Promise<boolean>((resolve) => {
    setTimeout(resolve, 500, false);
    socket.on("connect", () => resolve(true)).on("error", () => resolve(false));
  }).finally(() => socket.destroy());
}

testOnMachines(import.meta.path, "machines have names, addresses and links that change", async (network) => {
  const a = await network.addMachine("a");
  const b = await network.addMachine("b", { search: ["example.test"] });
  const server = a.spawn([process.execPath, "-e", LISTEN]);
  await server.waitForOutput("listening");
  expect(await mustRun(["ip", "route"])).not.toContain("default");
  expect((await b.run(["hostname"])).stdout).toBe("b\n");
  await expect(lookup("a.example.test")).rejects.toThrow("ENOTFOUND");

  const first = a.address;
  await network.dns.set("a.example.test", first);
  await eventually(() => accepts("a.example.test"), "the name reaches the machine");
  expect((await b.run(["getent", "hosts", "a"])).stdout).toStartWith(first);

  await network.dns.set("a.example.test", await a.changeAddress());
  expect((await lookup("a.example.test")).address).toBe(a.address);
  expect((await b.run(["getent", "hosts", "a"])).stdout).toStartWith(a.address);
  await eventually(() => accepts("a.example.test"), 5000, "the name reaches the new address");
  expect(await accepts(first)).toBe(false);

  await a.cutLink();
  expect(await accepts(a.address)).toBe(false);
  await a.restoreLink();
  await eventually(() => accepts(a.address), "the link is restored");

  await a.kill();
  expect((await server.exited).code).toBe(137);
});
