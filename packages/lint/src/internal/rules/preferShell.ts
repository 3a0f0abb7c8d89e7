import { handlersOf } from "../handlers.ts"
import type { Rule } from "../rule.ts"
import { apiOf, type Call, type Node, type Source, valueOf } from "../source.ts"

const isExec = (source: Source, node: Node): boolean => {
  const { from = "", name } = apiOf(source, node)
  if (/^(node:)?child_process$/.test(from)) return /(^|\.)exec(Sync)?$/.test(name)
  return from === "execa" && /(^|\.)execaCommand(Sync)?$/.test(name)
}

/** `exec`, also as `promisify(exec)` or under a name for that. */
const runsCommand = (source: Source, { callee }: Call): boolean => {
  const called = valueOf(source, callee)
  if (called.type !== "CallExpression") return isExec(source, callee)
  const [first] = called.arguments
  return /(^|\.)promisify$/.test(apiOf(source, called.callee).name) && first !== undefined && isExec(source, first)
}

export const preferShell: Rule = {
  name: "prefer-shell",
  severity: "note",
  about: "A tool runs a command with `exec`, whose processes outlive a stop and a crash.",
  find: (source) =>
    handlersOf(source)
      .flatMap(({ func }) => source.within(func.body))
      .filter((node) => node.type === "CallExpression")
      .filter((call) => runsCommand(source, call))
      .map((node) => ({
        node,
        message:
          "A stop ends at most the shell of this command, and a crash ends nothing, so its processes keep running. Use Shell.run or Shell.runPromise of @toolscope/node, or Shell.tool if the model writes the command."
      }))
}
