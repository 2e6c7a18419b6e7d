// Routes the engine's key events to blocked clients, the key feed and keyspace notifications.
import { CLASS_NEW, IMPORTING_DATABASE } from "../../../assembly/abi.ts";
import { isChange } from "../../engine/events.ts";
import type { EngineEvent } from "../../engine/memory.ts";
import { byteText } from "../../resp/byte-text.ts";
import type { KeyFeed } from "../writes/key-feed.ts";
import type { BlockedKeys } from "./blocked-keys.ts";
import type { Notifications } from "./notifications.ts";
import { isImporting, liveDatabase } from "../../engine/keyspace/staging.ts";

export const keyEventRouter =
  (blocking: BlockedKeys, feed: KeyFeed, notifications: Notifications) =>
  (change: EngineEvent): void => {
    if (change.database === IMPORTING_DATABASE && feed.isActive && isChange(change.kind))
      feed.importedKeyChanged.emit(byteText(change.key));
    if (isImporting(change.database)) return;
    // The master deletes a key of an exported slot. Clients know that key in its live database.
    const database = liveDatabase(change.database);
    const event = database === change.database ? change : { ...change, database };
    if (event.kind < CLASS_NEW) return blocking.signalReady(event);
    if (isChange(event.kind)) feed.onEngineEvent(event);
    notifications.notify(event);
  };
