/**
 * Quotes the commands that we print for copying: for PowerShell on Windows, and for a POSIX shell elsewhere.
 *
 * A quoted word has no line break and no invisible character, so it is safe to print, and printing leaves it unchanged.
 */
import { escape } from "@toolscope/support/text"
import * as CommandLine from "effect/process/CommandLine"

const isShown = (text: string): boolean => escape(text) === text && !/[\n\t]/.test(text)

const forPosix = (word: string): string => {
  if (isShown(word)) return CommandLine.display([word])
  // `display` would write a line break as \n inside single quotes, which a shell reads as two characters
  const octal = (char: string) =>
    [...Buffer.from(char)].map((byte) => `\\${byte.toString(8).padStart(3, "0")}`).join("")
  return `$'${word.replace(/[^ -~]|['\\!]/gu, octal)}'`
}

/** `CommandLine.display` writes only whole commands for PowerShell, and we also print single flags. */
const forPowerShell = (word: string): string => {
  if (/^(?:--[\w-]+|[A-Za-z_.][\w+=:./\\-]*|[1-9]\d{0,8})$/.test(word)) return word
  // PowerShell takes typographic quotes for quotes, too
  if (isShown(word)) return `'${word.replace(/['‘’‚‛]/g, "$&$&")}'`
  return `"${word.replace(/[^ -~]|["$`]/g, (unit) => `$([char]${unit.charCodeAt(0)})`)}"`
}

export const shellLine = (words: ReadonlyArray<string>, platform: string = process.platform): string =>
  words.map(platform === "win32" ? forPowerShell : forPosix).join(" ")

/** The words of a flag, or none without a value. A value that begins with a dash would pass for another flag. */
export const flag = (name: string, value: string | undefined): ReadonlyArray<string> => {
  if (value === undefined) return []
  return /^-./s.test(value) ? [`${name}=${value}`] : [name, value]
}

export const sessionFlag = (id: string): string => shellLine(flag("--session", id))
