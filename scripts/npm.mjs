// Runs the npm that has started this script. Must load on any Node.
import { spawnSync } from "node:child_process"

/** Tells the user which step begins. Standard output is for the commands that the user copies. */
export const announce = (step) => console.error(`toolscope: ${step}`)

/** Returns its output, if `options` capture that. Ends this process if it fails: npm has printed why. */
export const runNpm = (args, options = { stdio: "inherit" }) => {
  const script = process.env.npm_execpath
  const [command, ...before] = script === undefined ? ["npm"] : [process.execPath, script]
  const { error, status, stdout } = spawnSync(command, [...before, ...args], options)
  if (error !== undefined) throw error
  if (status !== 0) process.exit(status ?? 1)
  return stdout
}
