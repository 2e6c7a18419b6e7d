import { expect, test } from "bun:test";
import {
  attributesIn,
  infoFields,
  isClusterOk,
  keyCountsIn,
  numberedIn,
  otherDatabasesIn,
  releaseIn,
} from "../../../src/resp/info-fields.ts";

const infoOf = (...lines: string[]) => infoFields(lines.join("\r\n"));

test("attributes keep the colons of an IPv6 address, and a missing field has none", () => {
  const info = infoOf("# Replication", "slave_read_only:1", "slave0:ip=::1,port=6380", "slave1:ip=,port=1");
  expect(Object.fromEntries(attributesIn(info, "slave0"))).toEqual({ ip: "::1", port: "6380" });
  expect(attributesIn(info, "slave2").size).toBe(0);
  expect([...numberedIn(info, "slave").keys()]).toEqual([0, 1]);
});

test("key counts omit empty databases and fields that only start with db", () => {
  const info = infoOf("db0:keys=3,expires=1", "db2:keys=0", "db10:keys=7", "db0_distrib_strings_sizes:2=1");
  expect(Object.fromEntries(keyCountsIn(info))).toEqual({ 0: 3, 10: 7 });
  expect(otherDatabasesIn(info)).toEqual([10]);
});

test("the product is not Redis merely because the server reports a redis_version", () => {
  const redis = "redis_version:7.2.4";
  expect(releaseIn(infoOf(redis))).toEqual({ product: "Redis", version: "7.2.4" });
  expect(releaseIn(infoOf(redis, "valkey_version:9.1.0"))).toEqual({ product: "Valkey", version: "9.1.0" });
  expect(releaseIn(undefined)).toEqual({ product: undefined, version: undefined });
});

test("a cluster is ok only if CLUSTER INFO reports it", () => {
  const infos = [infoOf("cluster_state:ok"), infoOf("cluster_state:fail"), undefined];
  expect(infos.map(isClusterOk)).toEqual([true, false, false]);
});
