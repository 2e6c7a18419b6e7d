import { expect, test } from "bun:test";
import { stringify } from "yaml";
import { clusterPoolFields, clusterPoolSettings } from "../../../src/proxy/config/cluster-pool.ts";
import { readSettings } from "../../../src/proxy/config/settings.ts";
import { fileScope } from "../../support/cleanup.ts";
import { bareNode } from "../../support/node.ts";

const scope = fileScope();

test.each(["", "secret"])("the library's pool equals a host's pool, with the password '%s'", (password) => {
  const listen = { host: "127.0.0.1", port: 1 };
  const source = {
    listen,
    nodes: [{ ...listen, port: 2 }],
    config: bareNode(scope).config,
    login: { name: "node", password },
  };
  const text = stringify({ host: { ...clusterPoolFields(source, false), users: {} } });
  const fromFile = readSettings(text, "proxy.yml")[0]!;
  expect(clusterPoolSettings(source, fromFile.users, false)).toEqual(fromFile);
});
