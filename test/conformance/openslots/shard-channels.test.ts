// Compares sharded Pub/Sub with redis-server while the channel's slot migrates from node `a` to node `b`. The
// tests check which node accepts SSUBSCRIBE and SPUBLISH, and which subscribers the server unsubscribes. A
// slot is "open" while it is MIGRATING or IMPORTING. The syntax of the test scripts is defined in
// ../harness/script-runner.ts.
import { fileScope } from "../../support/cleanup.ts";
import { useMigrationScenarios } from "../harness/open-slots.ts";

const scenario = useMigrationScenarios(fileScope());

scenario(
  "SSUBSCRIBE and SPUBLISH are routed while the slot is open",
  `
  a1: ssubscribe {b}ch {b}ch2
  a- cluster setslot 3300 stable
  b- cluster setslot 3300 importing $A
  a- cluster setslot 3300 migrating $B
  a: spublish {b}ch one | spublish {b}other two | spublish {c}ch x
  a1? 1
  a2: ssubscribe {b}ch
  a: spublish {b}ch three | pubsub shardchannels *ch2 | pubsub shardnumsub {b}ch {b}ch2
  a1? 1
  a2? 1
  b: spublish {b}ch four | asking | spublish {b}ch five | ssubscribe {b}ch | pubsub shardchannels
  b1: asking
  b1: ssubscribe {b}ch
  b: asking | spublish {b}ch six | spublish {b}ch seven
  b1? 1
  a: set {b}1 x | multi | spublish {b}ch eight | exec | multi | get {b}1 | spublish {b}ch nine | exec
  a: ssubscribe {b}ch {c}ch | spublish {b}ch
  a2: sunsubscribe {b}nosuch
  a2: sunsubscribe {b}ch
`,
);

scenario(
  "subscribers on the source are unsubscribed when the slot changes owner",
  `
  a1: ssubscribe {b}ch
  a2: ssubscribe {b}ch2
  a2: ssubscribe {b}ch
  b- cluster setslot 3300 importing $A
  a- cluster setslot 3300 migrating $B
  b- cluster setslot 3300 node $B
  a- cluster setslot 3300 node $B
  a1? 1
  a2? 2
  a1: ping
  a: pubsub shardchannels | spublish {b}ch x | ssubscribe {b}ch
  b1: ssubscribe {b}ch
  b: spublish {b}ch x | pubsub shardchannels
  b1? 1
`,
  [
    {
      reason: "Redis ends the subscriptions of one client in the order of a hash table",
      ignored: /(?<=^a2< .*sunsubscribe\\r\\n)\$\d\\r\\n\{b\}ch2?/g,
    },
  ],
);

scenario(
  "subscribers are unsubscribed when DELSLOTS removes the slot",
  `
  a1: ssubscribe {b}ch
  a- cluster delslots 3300
  a1? 1
  a: pubsub shardchannels | spublish {b}ch x
  a- cluster addslots 3300
  a: pubsub shardchannels | spublish {b}ch x
  a1: ping
`,
);

const UNSUBSCRIBED_ON_ABORT = {
  reason:
    "slotmesh unsubscribes a client on the target when the import is aborted; redis-server keeps the subscription, which receives no messages",
  ignored: /^b1< .*sunsubscribe.*$|^b1< .*the end of b1.*$|^b< \*.*$/g,
};

scenario(
  "the target aborts the import while it has a subscriber",
  `
  b- cluster setslot 3300 importing $A
  b1: asking
  b1: ssubscribe {b}ch
  b- cluster setslot 3300 stable
  b: pubsub shardchannels | spublish {b}ch x
`,
  [UNSUBSCRIBED_ON_ABORT],
);
