// Tests that the package exports the class of the errors that `command()` produces.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { linkedProject } from "../../support/install/linked-project.ts";
import { commandOf, RUNTIMES } from "../../support/install/runtimes.ts";
import { run } from "../../support/process.ts";

const PROGRAM = `
async function main() {
  const server = await startServer();
  const opened = await openServer({ dir: "data" });
  const errors = [
    await server.command("INCRBY", "key", "text").catch((error) => error),
    await opened.command("INCRBY", "key", "text").catch((error) => error),
    (await server.command("EVAL", "return { redis.error_reply('ERR nested') }", 0))[0],
    await server.command("MULTI").catch((error) => error),
  ];
  await Promise.all([server.stop(), opened.close()]);
  console.log(JSON.stringify([ReplyError.name, ...errors.map((error) => error instanceof ReplyError)]));
}
main();`;

const NAMES = "{ openServer, ReplyError, startServer }";
const FILES = {
  "program.mjs": `import ${NAMES} from "slotmesh";${PROGRAM}`,
  "program.cjs": `const ${NAMES} = require("slotmesh");${PROGRAM}`,
};

const scope = fileScope();

test.each(RUNTIMES.flatMap((runtime) => Object.keys(FILES).map((file) => [runtime, file] as const)))(
  "only an error reply is an instance of ReplyError (%s, %s)",
  async (runtime, file) => {
    const { stdout, output } = await run(commandOf(runtime, file), { cwd: linkedProject(scope, FILES) });
    expect(stdout, output).toBe('["ReplyError",true,true,true,false]\n');
  },
);
