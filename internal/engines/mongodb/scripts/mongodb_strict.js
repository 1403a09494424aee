// This ends mongosh at the first error. It would do so by itself for a script file, but a script shows no results, and
// cannot have commands such as "use". The shell announces the outcome of each statement, and that of an unfinished one.
void (() => {
  const shell = require("repl").REPLServer.prototype, emit = shell.emit
  const stop = why => { process.stderr.write(why + "\n"); process.exit(1) }
  let unfinished = false
  shell.emit = function (event, outcome) {
    if (typeof outcome?.success === "boolean") {
      unfinished = outcome.recoverable
      if (!outcome.success && !unfinished) stop(String(outcome.err))
    }
    return emit.apply(this, arguments)
  }
  process.on("exit", () => {
    if (unfinished) { process.stderr.write("the last statement has no end\n"); process.exitCode = 1 }
  })
})()
