/**
 * The tools of a coding agent. They share one resource, so the calls of a response run in the model's order.
 */
import { Contract, Refusal, Tool } from "@toolscope/core"
import { Shell } from "@toolscope/node"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { readFile, realpath, writeFile } from "node:fs/promises"
import { resolve, sep } from "node:path"

/** Every other command asks. This is no sandbox: `npm test` runs whatever the model has written. */
const usual = ["npm test", "npm run soak", "npm run dev > dev.log 2>&1 &", "ls", "git status", "git diff"]

const fileIn = async (folder: string, path: string): Promise<string> => {
  const file = await realpath(resolve(folder, path))
  if (!file.startsWith((await realpath(folder)) + sep)) throw new Refusal(`${path} is outside the project`)
  return file
}

export const toolsIn = Effect.fnUntraced(function* (folder: string) {
  const read = Tool.fromPromise("read", {
    description: "Returns the text of a file",
    parameters: Schema.Struct({ path: Schema.String }),
    success: Schema.String,
    contract: { ...Contract.readOnly, resource: "commands" },
    execute: async ({ path }) => readFile(await fileIn(folder, path), "utf8")
  })
  const edit = Tool.fromPromise("edit", {
    description: "Replaces a text that occurs exactly once in a file",
    parameters: Schema.Struct({ path: Schema.String, find: Schema.String, put: Schema.String }),
    contract: Contract.command(),
    execute: async ({ find, path, put }) => {
      const file = await fileIn(folder, path)
      const parts = (await readFile(file, "utf8")).split(find)
      if (parts.length !== 2) throw new Refusal(`the text occurs ${parts.length - 1} times in ${path}`)
      await writeFile(file, parts.join(put))
    }
  })
  const shell = yield* Shell.scoped("shell", { cwd: folder, approval: ({ command }) => !usual.includes(command) })
  return [read, edit, shell] as const
})
