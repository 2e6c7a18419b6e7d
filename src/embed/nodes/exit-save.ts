// Saves the data of intercepted nodes when the process exits. These nodes do not keep the process alive, so a
// missing `stop` would otherwise lose their writes unnoticed.
import { printError } from "../../io/process.ts";
import type { Node } from "../../server/node.ts";

const saves = new Set<() => void>();
const saveAll = (): void => saves.forEach((save) => save());

/** Returns a function that cancels the save. A node that has stopped or crashed is not saved. */
export function saveAtExit(node: Node): () => void {
  const save = (): void => {
    if (node.isStopped) return;
    node.domain.resume();
    node.domain.repeat(() => {
      if (node.shutdown.prepare({ save: undefined, now: true, force: false }) !== undefined)
        printError(`slotmesh: the data in ${node.directory} could not be saved: see the log\n`);
    });
  };
  if (saves.add(save).size === 1) process.on("exit", saveAll);
  return () => {
    if (saves.delete(save) && saves.size === 0) process.off("exit", saveAll);
  };
}
