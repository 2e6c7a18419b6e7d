// What the scripts in this folder share.

/** Runs a script's main function. An error prints its message without a stack trace, and sets the exit code to 1. */
export async function runScript(name: string, main: () => void | Promise<void>): Promise<void> {
  try {
    await main();
  } catch (error) {
    // The bundler throws an AggregateError, whose parts name the files.
    console.error(
      `${name}:`,
      error instanceof Error && !(error instanceof AggregateError) ? error.message : error,
    );
    process.exitCode = 1;
  }
}
