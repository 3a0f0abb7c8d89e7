/**
 * Kills a tool's process, or what a worker has started, with all descendants.
 */
import * as Processes from "@toolscope/support/processes"
import { markName } from "./environment.ts"

/** `mark` is the value of the tool's mark. Resolves with the number of killed processes once they have ended. */
export const killAll = async ({ mark, ...target }: Processes.Target): Promise<number> => {
  const killed = await Processes.kill({ ...target, mark: `${markName}=${mark}` })
  await Processes.whenGone(killed)
  return killed.length
}
