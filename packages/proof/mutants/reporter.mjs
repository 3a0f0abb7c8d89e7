// A Vitest reporter for checks.mjs. Prints a line of JSON when a test file starts, when a test fails, and when a file passes.
import { relative } from "node:path"

const print = ({ moduleId }, facts) =>
  console.log(`\n@control ${JSON.stringify({ file: relative(".", moduleId).replaceAll("\\", "/"), ...facts })}`)

export default class Reporter {
  onTestModuleQueued(module) {
    print(module, { type: "started" })
  }

  onTestCaseResult(test) {
    const { errors, state } = test.result()
    if (state !== "failed") return
    const timedOut = errors.some(({ message }) => /^(Test|Hook) timed out/.test(message))
    print(test.module, { type: timedOut ? "hung" : "caught", check: test.fullName })
  }

  onTestModuleEnd(module) {
    if (module.state() === "passed") print(module, { type: "passed", millis: module.diagnostic().duration })
  }
}
