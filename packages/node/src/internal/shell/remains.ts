/**
 * Looks at the processes that a command has left running.
 */
import type { Stat } from "@toolscope/support/internal/shared/families"
import { lstatSync, readdirSync, readFileSync, readlinkSync } from "node:fs"
import { wrapper } from "./start.ts"

/** A process may end while we look. */
const orElse = <A>(read: () => A, otherwise: A): A => {
  try {
    return read()
  } catch {
    return otherwise
  }
}

const ownerWrites = 0o200

const listWritten = ({ pid }: Stat): ReadonlyArray<string> =>
  orElse(() => readdirSync(`/proc/${pid}/fd`), []).flatMap((fd) => {
    const link = `/proc/${pid}/fd/${fd}`
    return orElse(() => ((lstatSync(link).mode & ownerWrites) === 0 ? [] : [readlinkSync(link)]), [])
  })

/** Whether one of them reads a pipe that none of them writes, as the filter of `exec > >(…)` does. It ends by itself. */
export const hasFilter = (processes: ReadonlyArray<Stat>): boolean => {
  const inputs = processes.map(({ pid }) => orElse(() => readlinkSync(`/proc/${pid}/fd/0`), ""))
  const pipes = inputs.filter((input) => input.startsWith("pipe:"))
  const written = new Set(pipes.length === 0 ? [] : processes.flatMap(listWritten))
  return pipes.some((pipe) => !written.has(pipe))
}

export interface Running {
  readonly pid: number
  readonly group: number
  readonly command: string
}

const maxListed = 20
const maxCharacters = 80

const commandOf = (pid: number): string => {
  const line = orElse(() => readFileSync(`/proc/${pid}/cmdline`, "utf8"), "")
  const shown = line.includes(wrapper) ? "bash" : line.replaceAll(/[\p{Cc}\s]+/gu, " ")
  return Array.from(shown).slice(0, maxCharacters).join("").trim()
}

export const describe = (processes: ReadonlyArray<Stat>): ReadonlyArray<Running> =>
  processes.slice(0, maxListed).map(({ group, pid }) => ({ pid, group, command: commandOf(pid) }))
