/**
 * The tools of a coding agent. They share one resource, so the calls of a response run in the model's order.
 */
import { Contract, Refusal, Tool } from "@toolscope/core"
import { Shell } from "@toolscope/node"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { isUtf8 } from "node:buffer"
import { existsSync, realpathSync } from "node:fs"
import { mkdir, readFile, writeFile } from "node:fs/promises"
import { basename, dirname, join, resolve, sep } from "node:path"
import { needsApproval } from "./approval.ts"

const followLinks = (file: string): string =>
  existsSync(file) ? realpathSync(file) : join(followLinks(dirname(file)), basename(file))

/** Refuses other encodings, because writing such a file back as UTF-8 would destroy its accented letters. */
const readText = async (file: string): Promise<string> => {
  const bytes = await readFile(file).catch((error: unknown) => Promise.reject(new Refusal(String(error))))
  if (isUtf8(bytes) && !bytes.includes(0)) return bytes.toString()
  throw new Refusal(`${basename(file)} is not UTF-8 text: use a shell command that keeps its encoding`)
}

/** Models write `\n`, so `part` gets the line ends of `text`. If `text` has several kinds, `part` stays as it is. */
const withLineEndsOf = (text: string, part: string): string => {
  const [end, otherEnd] = new Set(text.match(/\r\n?|\n/g))
  return end !== undefined && otherEnd === undefined ? part.replace(/\r\n?|\n/g, end) : part
}

export const toolsIn = Effect.fnUntraced(function* (folder: string) {
  const locate = (path: string): string => {
    const file = followLinks(resolve(folder, path))
    if (!file.startsWith(followLinks(folder) + sep)) throw new Refusal(`${path} is no file inside the project`)
    return file
  }
  const read = Tool.fromPromise("read", {
    description: "Returns the text of a file",
    parameters: Schema.Struct({ path: Schema.String }),
    contract: { ...Contract.readOnly, resource: "commands" },
    execute: async ({ path }) => readText(locate(path))
  })
  const create = Tool.fromPromise("create", {
    description: "Creates a new file, and the folders above it",
    parameters: Schema.Struct({ path: Schema.String, text: Schema.String }),
    contract: Contract.command(),
    execute: async ({ path, text }) => {
      const file = locate(path)
      if (existsSync(file)) throw new Refusal(`${path} exists: change it with edit`)
      await mkdir(dirname(file), { recursive: true })
      await writeFile(file, text, { flag: "wx" })
      return `Created ${path}`
    }
  })
  const edit = Tool.fromPromise("edit", {
    description: "Replaces a text that occurs exactly once in a file",
    parameters: Schema.Struct({ path: Schema.String, find: Schema.NonEmptyString, put: Schema.String }),
    contract: Contract.command(),
    execute: async ({ find, path, put }) => {
      const text = await readText(locate(path))
      const parts = text.split(withLineEndsOf(text, find))
      if (parts.length !== 2) throw new Refusal(`the text occurs ${parts.length - 1} times in ${path}, not once`)
      await writeFile(locate(path), parts.join(withLineEndsOf(text, put)))
      return `Edited ${path} at line ${parts[0]!.split(/\r\n?|\n/).length}`
    }
  })
  const shell = yield* Shell.scoped("shell", { cwd: folder, approval: ({ command }) => needsApproval(command, folder) })
  return [read, create, edit, shell] as const
})
