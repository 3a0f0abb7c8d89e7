/**
 * The tools of a scenario as bash commands. The process table, and not the command, says when an attempt has ended.
 */
import { hasTable, isAlive, startOf } from "@toolscope/support/internal/shared/families"
import { signal } from "@toolscope/support/processes"
import { existsSync, readFileSync } from "node:fs"
import type { ToolLine } from "../Ledger.ts"
import type { Behaviour, Step } from "../Scenario.ts"

export const usesShell = (step: Step): boolean => "turn" in step && step.shell === true

const quoted = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`

/** One child ignores SIGTERM, and one leaves the session as an orphan, where `setsid` exists. */
const commandOf = (path: string, { acts, after }: Behaviour): string => {
  const effect = acts === true ? '; touch "$0.effect"' : ""
  const work = `bash -c ${quoted(`echo $$ >> "$0.pids"; sleep ${after === "never" ? 60 : after / 1_000}${effect}`)} ${quoted(path)}`
  return `(trap '' TERM; exec ${work}) & ($(command -v setsid) ${work} >/dev/null 2>&1 &); ${work}; wait`
}

const workers = 3

export class Command {
  readonly name: string
  readonly text: string
  private readonly path: string
  private readonly note: (what: ToolLine["what"], how?: ToolLine["how"]) => void
  private processes: ReadonlyArray<{ readonly pid: number; readonly started: number }> | undefined
  private hasActed = false
  private hasEnded = false

  /** The command's files begin with `path`. */
  constructor(name: string, behaviour: Behaviour, path: string, note: Command["note"]) {
    this.name = name
    this.text = commandOf(path, behaviour)
    this.path = path
    this.note = note
  }

  /** Writes what has happened since the last look into the ledger. */
  look(): void {
    this.processes ??= this.findStarted()
    if (this.processes === undefined || this.hasEnded) return
    const isRunning = this.processes.some((one) => (hasTable() ? isAlive(one) : signal(one.pid, 0)))
    if (!this.hasActed && existsSync(`${this.path}.effect`)) {
      this.hasActed = true
      this.note("effect")
    }
    this.hasEnded = !isRunning
    if (this.hasEnded) this.note("ended", this.hasActed ? "answered" : "aborted")
  }

  private findStarted(): Command["processes"] {
    const file = `${this.path}.pids`
    const pids = existsSync(file) ? readFileSync(file, "utf8").split("\n").filter(Boolean).map(Number) : []
    if (pids.length < workers) return undefined
    this.note("started")
    return pids.map((pid) => ({ pid, started: startOf(pid) ?? 0 }))
  }
}
