/**
 * The words in which the model reads about commands. A stored job may pass them to a call, so they are a stored format.
 */
import type { Running } from "./remains.ts"

const about =
  "Runs a bash command without input or terminal. Each starts afresh in the project's folder: cd and export do not carry over."
const ends = "Anything that it leaves running is ended, so & starts no server."
const stays = "Start a server or watcher with `command > file.log 2>&1 &`. It keeps running until you kill it."

export const describeTool = (keepsLeftovers: boolean): string => `${about} ${keepsLeftovers ? stays : ends}`

export const nameWithheld = (names: ReadonlyArray<string>): string =>
  names.length === 0
    ? ""
    : ` These variables look like secrets, so commands get them only if the application passes them: ${names.join(", ")}.`

/** The groups also reach the processes that start later. */
export const howToKill = (running: ReadonlyArray<Running>): string =>
  `kill ${running[0]!.pid} ${[...new Set(running.map(({ group }) => `-${group}`))].join(" ")}`

interface Ending {
  readonly exitCode: number
  readonly running?: ReadonlyArray<Running>
  readonly endedOthers?: true
  readonly timedOut?: true
}

export const summaryOf = ({ endedOthers, exitCode, running, timedOut }: Ending): string => {
  const code = `Exit code ${exitCode}.`
  if (timedOut) return `${code} Its timeout has ended it, perhaps in the middle of its work.`
  if (endedOthers) return `${code} The processes that it had left running were ended: nothing outlives its command.`
  if (running === undefined) return code
  const list = running.map(({ command, pid }) => `${pid} (${command})`).join(", ")
  return `${code} Left running: ${list}. To end them: ${howToKill(running)}`
}

const haveEnded =
  "These processes have ended since, at a restart or after a long pause, or are out of your reach. Do not use their numbers. Start again what you still need."

/** Replaces each way to kill that is no longer current. */
export const withoutOldNumbers = (text: string, isCurrent: (kill: string) => boolean): string =>
  text.replaceAll(/(?<=\)\. )To end them: (kill \d+(?: -\d+)+)/g, (hint, kill: string) =>
    isCurrent(kill) ? hint : haveEnded
  )
