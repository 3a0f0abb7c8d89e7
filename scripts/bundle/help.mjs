// Stores the answers to `toolscope --help` in the built command, which then need not load Effect to give them. The parser
// of arguments writes them during each build, so they cannot differ from its own.
import path from "node:path"
import { pathToFileURL } from "node:url"
import { root } from "../workspaces.mjs"

const folder = path.resolve("packages/cli/src/internal/args")

const answers = async () => {
  const { parse } = await import(pathToFileURL(path.join(folder, "arguments.ts")).href)
  const answerTo = async (...argv) => {
    const { command, text } = await parse(argv, root.manifest.version)
    if (command !== "help") throw new Error(`toolscope ${argv.join(" ")} prints no help`)
    return [argv, text]
  }
  const helpOf = async (...words) => {
    const all = [await answerTo(...words, "--help")]
    const [, subcommands = ""] = all[0][1].split(/^SUBCOMMANDS$/m)
    for (const [, name] of subcommands.split("\n\n")[0].matchAll(/^ {2}([a-z-]+)/gm))
      all.push(...(await helpOf(...words, name)))
    return all
  }
  return [await answerTo("--version"), await answerTo("-v"), await answerTo("-h"), ...(await helpOf())]
}

export const storedHelp = {
  name: "stored-help",
  async load(id) {
    if (id !== path.join(folder, "storedHelp.ts")) return null
    return { code: `export const storedHelp = ${JSON.stringify(await answers(), null, 2)}`, map: { mappings: "" } }
  }
}
