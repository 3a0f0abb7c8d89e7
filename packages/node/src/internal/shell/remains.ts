/**
 * Looks at the processes that a command has left running.
 */
import { type Family, hasProc, readCommandLines, type Stat } from "@toolscope/support/internal/shared/families"
import { signal } from "@toolscope/support/processes"
import { lstatSync, readdirSync, readlinkSync } from "node:fs"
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

/**
 * Whether one of them reads a pipe that none of them writes, as the filter of `exec > >(…)` does. It ends by itself. Only `/proc` shows pipes, so
 * elsewhere we go by the texts of the command, before and after `wrap`.
 */
export const hasFilter = (processes: ReadonlyArray<Stat>, texts: ReadonlyArray<string>): boolean => {
  if (!hasProc()) return processes.length > 0 && texts.some((text) => text.includes(">("))
  const inputs = processes.map(({ pid }) => orElse(() => readlinkSync(`/proc/${pid}/fd/0`), ""))
  const pipes = inputs.filter((input) => input.startsWith("pipe:"))
  const written = new Set(pipes.length === 0 ? [] : processes.flatMap(listWritten))
  return pipes.some((pipe) => !written.has(pipe))
}

/** Whether the command has left processes that no process table shows. All we can tell is that its group is not empty. */
export const hasUnseenLeftovers = ({ pid, started }: Family & { readonly pid: number }): boolean =>
  started === undefined && signal(-pid, 0)

export interface Running {
  readonly pid: number
  readonly group: number
  readonly command: string
}

const maxListed = 20
const maxCharacters = 80

const shorten = (line: string): string => {
  const shown = line.includes(wrapper) ? "bash" : line.replaceAll(/[\p{Cc}\s]+/gu, " ")
  return Array.from(shown).slice(0, maxCharacters).join("").trim()
}

export const describe = (processes: ReadonlyArray<Stat>): ReadonlyArray<Running> => {
  const listed = processes.slice(0, maxListed)
  const lines = readCommandLines(listed.map(({ pid }) => pid))
  return listed.map(({ group, pid }) => ({ pid, group, command: shorten(lines.get(pid) ?? "") }))
}
