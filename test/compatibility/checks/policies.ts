// Checks settings files with directives that no longer exist, and with users whose rules name categories. Each has
// `refuse-partial no`, `hz 20` and a value of `compat-version`.
import { expect, test } from "bun:test";
import type { Scope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/ports.ts";
import { type Release, restore } from "../stored.ts";
import { startFromFiles } from "../subject.ts";

const REQUESTS = ["GET key", "SET key value", "KEYS *", "CONFIG GET hz"];

/** The stored users, and the REQUESTS that each may send. All have the password `secret`. */
const USERS = {
  fast: ["GET key"], // +@fast +@connection
  operator: ["GET key", "KEYS *"], // +@all -@write -@admin
  reader: ["GET key", "KEYS *"], // +@read
  safe: ["GET key", "SET key value"], // +@all -@dangerous
  writer: ["GET key", "SET key value", "KEYS *"], // +@read +@write
};

/** Reads policies/. */
export function checkPolicies(scope: Scope, release: Release): void {
  test.each(["compat-7.0", "compat-8"])("the settings and users of %s apply", async (name) => {
    const port = await freePort();
    const dir = restore(scope, release, `policies/${name}`, [port]);
    // Start twice: the second start must load the files that the first start left behind.
    for (let start = 1; start <= 2; start++) {
      const node = await startFromFiles(scope, dir, port);
      const client = await Client.open(port);
      scope.defer(() => client.close());
      expect(await eventually(() => client.must("GET", "key"))).toBe("value");
      expect(await client.ask("CONFIG", "GET", "hz")).toEqual(["hz", "20"]);
      expect(await client.ask("ACL", "USERS")).toEqual(["default", ...Object.keys(USERS)]);
      for (const [user, permitted] of Object.entries(USERS)) {
        await client.ok("AUTH", user, "secret");
        const accepted: string[] = [];
        for (const request of REQUESTS)
          if (!String(await client.ask(...request.split(" "))).startsWith("-NOPERM")) accepted.push(request);
        expect(accepted, user).toEqual(permitted);
      }
      expect((await node.stop()).code).toBe(0);
    }
  });
}
