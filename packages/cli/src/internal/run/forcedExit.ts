/**
 * Prints what we know when the command ends at once: the unfinished calls and, with `--json`, a report. Never waits.
 */
import { reportJson } from "../terminal/jsonText.ts"
import type { Output } from "../terminal/output.ts"
import { sessionFlag } from "../terminal/shell.ts"
import { oneLine, table } from "../terminal/text.ts"
import type { Scene } from "./scene.ts"

const maxLines = 20

interface Leaving {
  readonly runId: string
  readonly remoteSession?: string
  readonly output: Output
  readonly flags: { readonly json: boolean }
  readonly scene: Scene
}

export const leave = ({ flags, output, remoteSession, runId, scene }: Leaving, signal: string): void => {
  const elsewhere = `toolscope: exited at once (${signal}); the server may not have received the stop, so any call may still act. To follow the run, repeat the command with ${sessionFlag(remoteSession ?? "")}`
  for (const line of remoteSession === undefined ? linesOf(scene, signal) : [elsewhere]) output.error(line)
  if (!flags.json) return
  for (const piece of reportJson(scene.report(runId, Date.now()))) output.writeSync(piece)
}

const linesOf = (scene: Scene, signal: string): ReadonlyArray<string> => {
  const unfinished = scene.unfinished()
  const more = unfinished.length - maxLines
  if (unfinished.length === 0) return [`toolscope: exited at once (${signal}); no call was running`]
  const rows = unfinished.slice(0, maxLines).map(({ call, state, tool }) => [oneLine(call), oneLine(tool), state])
  return [
    `toolscope: exited at once (${signal}); these calls had not ended, and their changes may still happen:`,
    table(["call", "tool", "state"], rows).trimEnd().replaceAll(/^/gm, "  "),
    ...(more > 0 ? [`  and ${more} more`] : [])
  ]
}
