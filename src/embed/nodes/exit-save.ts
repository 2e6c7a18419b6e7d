// Saves the data of embedded nodes when the process exits without `stop`: by `process.exit()`, by an uncaught
// exception, or because intercepted nodes do not keep the process alive.
import { onExit, printError } from "../../io/process.ts";
import type { Node } from "../../server/node.ts";

/** Returns a function that cancels the save. A node that has stopped or crashed is not saved. */
export function saveAtExit(node: Node): () => void {
  const save = (): void => {
    if (node.isStopped) return;
    node.domain.resume();
    node.domain.repeat(() => {
      if (node.shutdown.prepare({ save: undefined, now: true, force: false }) !== undefined)
        printError(`slotmesh: the data in ${node.directory} could not be saved: see the log\n`);
      node.stop();
    });
  };
  const cancel = onExit(save);
  node.domain.own({ abort: cancel }); // a killed node must not stay in memory
  return cancel;
}
