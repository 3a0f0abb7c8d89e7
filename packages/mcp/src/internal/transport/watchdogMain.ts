/**
 * Ends servers whose owner was killed, and so could not end them: `watchdogMain.ts MARK`.
 *
 * The owner holds our input open for as long as it lives. When that closes, the servers have a moment to end by themselves, because their inputs have
 * closed, too. Then we kill the servers that the owner has named, and the orphans that carry its mark. A server may have cleared its environment, and the mark with it.
 */
import { type Family, startOf } from "@toolscope/support/internal/shared/families"
import { killNow } from "@toolscope/support/processes"
import { setTimeout as sleep } from "node:timers/promises"

const graceMillis = 300
/** A server that was just being started gets its mark a moment later. */
const rounds = 3
const betweenMillis = 150

const mark = process.argv[2]!
// a signal for our owner may reach us, too: nodemon sends SIGUSR2 to all descendants
const ignoredSignals = ["SIGHUP", "SIGINT", "SIGQUIT", "SIGTERM", "SIGUSR1", "SIGUSR2", "SIGALRM"] as const
for (const signal of ignoredSignals) process.on(signal, () => {})

/** With their start times, so that no later process with the same number is hit. */
const pids = new Map<number, number | undefined>()
let isOver = false
let text = ""
for await (const chunk of process.stdin) {
  const lines = (text + String(chunk)).split("\n")
  text = lines.pop()!
  for (const line of lines) {
    const [word, pid] = line.split(" ")
    if (word === "started") pids.set(Number(pid), startOf(Number(pid)))
    else if (word === "ended") pids.delete(Number(pid))
    else isOver = true
  }
}
if (!isOver) {
  await sleep(graceMillis)
  for (let round = 0; round < rounds; round++) {
    // a watchdog that replaces a dead one is younger than the servers
    const servers = Array.from(pids, ([pid, started]): Family => ({ pid, started, mark, mayBeOlder: true }))
    killNow([...servers, { pid: undefined, mark, mayBeOlder: true }])
    await sleep(betweenMillis)
  }
}
