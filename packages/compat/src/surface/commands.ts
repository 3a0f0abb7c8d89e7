/**
 * The subcommands, arguments, flags and choices of `toolscope`, read from its help. One fact per line.
 */
import { required } from "./routes.ts"

/** The lines below a heading of a help text, without their indentation. */
const section = (help: string, heading: string): ReadonlyArray<string> =>
  (new RegExp(`^${heading}\\n((?:  .*\\n)*)`, "m").exec(help)?.[1] ?? "").match(/\S.*/g) ?? []

const choicesOf = (line: string): ReadonlyArray<string> => /\(choices: ([^)]*)\)/.exec(line)?.[1]!.split(", ") ?? []

const factsIn = (help: string): ReadonlyArray<string> => [
  ...section(help, "ARGUMENTS").map((_, i) => `<argument ${i + 1}>`),
  ...[...section(help, "FLAGS"), ...section(help, "GLOBAL FLAGS")].flatMap((line) => {
    const words = line.split("  ")[0]!.split(/,? /)
    const names = words.filter((word) => word.startsWith("-"))
    const value = names.length < words.length ? " <value>" : ""
    return [...names.map((name) => name + value), ...choicesOf(line).map((choice) => `${names[0]} ${choice}`)]
  })
]

export const commandFacts = async (
  helpOf: (path: ReadonlyArray<string>) => Promise<string>,
  path: ReadonlyArray<string> = []
): Promise<ReadonlyArray<string>> => {
  const help = await helpOf(path)
  const command = ["toolscope", ...path].join(" ")
  const mustHave = section(help, "ARGUMENTS").flatMap((line, i) =>
    /\((optional|default: .*)\)$/.test(line) ? [] : [`${required}${command} <argument ${i + 1}>`]
  )
  const facts = [command, ...factsIn(help).map((fact) => `${command} ${fact}`), ...mustHave]
  for (const line of section(help, "SUBCOMMANDS"))
    facts.push(...(await commandFacts(helpOf, [...path, line.split(/[ ,]/)[0]!])))
  return facts
}
