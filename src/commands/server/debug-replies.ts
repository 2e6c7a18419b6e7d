// DEBUG PROTOCOL: sample replies of every RESP type, for testing client libraries.
import { ReplyError } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";

const SAMPLES: Readonly<Record<string, (reply: Reply) => void>> = {
  string: (reply) => reply.bulk("Hello World"),
  integer: (reply) => reply.integer(12345),
  double: (reply) => reply.double("3.141"),
  bignum: (reply) => reply.bigNumber("1234567999999999999999999999999999999"),
  null: (reply) => reply.null(),
  array: (reply) => {
    reply.array(3);
    for (const value of [0, 1, 2]) reply.integer(value);
  },
  set: (reply) => {
    reply.set(3);
    for (const value of [0, 1, 2]) reply.integer(value);
  },
  map: (reply) => {
    reply.map(3);
    for (const key of [0, 1, 2]) {
      reply.integer(key);
      reply.boolean(key === 1);
    }
  },
  attrib: (reply) => {
    if (reply.protocol === 3) {
      reply.attributes(1);
      reply.bulk("key-popularity");
      reply.array(2);
      reply.bulk("key:123");
      reply.integer(90);
    }
    reply.bulk("Some real reply following the attribute");
  },
  push: (reply) => {
    if (reply.protocol === 2) throw new ReplyError("ERR RESP2 is not supported by this command");
    reply.bulk("Some real reply following the push reply");
    reply.push(2);
    reply.bulk("server-cpu-usage");
    reply.integer(42);
  },
  verbatim: (reply) => reply.verbatim("txt", "This is a verbatim\nstring"),
  true: (reply) => reply.boolean(true),
  false: (reply) => reply.boolean(false),
};

export const SAMPLE_NAMES = Object.keys(SAMPLES).join("|");

export function writeSample(name: string, reply: Reply): void {
  const write = Object.hasOwn(SAMPLES, name) ? SAMPLES[name] : undefined;
  if (write === undefined) {
    throw new ReplyError(`ERR Wrong protocol type name. Please use one of the following: ${SAMPLE_NAMES}`);
  }
  write(reply);
}
