/**
 * The rows about commands. These tools have the contract of `Shell` and no process, so that time stays virtual.
 */
import { assert } from "@effect/vitest"
import { Contract } from "@toolscope/core"
import { asShellCommand, copyWithFields } from "@toolscope/core/internal/shared/tools"
import { Shell } from "@toolscope/node"
import { call, sleep, type Spec } from "./path.ts"
import { everywhere, hang, ownHandlers, type Rule } from "./rules.ts"

const asCommand: Partial<Spec> = {
  contract: Contract.command() as Spec["contract"],
  limit: (tool) => copyWithFields(tool, { contract: asShellCommand(Contract.command(), { update: (text) => text }) })
}

const inOuterCall = "the model reads about the outer call, and the report of the inner one has the output"

export const commands: ReadonlyArray<Rule> = [
  {
    name: "commands run in their order",
    cells: everywhere,
    check: async (path, { did, write }) => {
      const build = write("build", { ...asCommand, execute: async () => (await sleep(200), did.push("build")) })
      await using chat = await path.open({ tools: [build, write("test", asCommand)] })
      await chat.turn(call("build"), call("test"))
      assert.deepStrictEqual(did, ["build", "test"])
    }
  },
  {
    name: "no command starts behind one that has timed out",
    cells: everywhere,
    check: async (path, { did, write }) => {
      const backup = write("backup", { ...asCommand, timeout: 200, execute: hang })
      await using chat = await path.open({ tools: [backup, write("remove", asCommand)] })
      await chat.turn(call("backup"), call("remove"))
      assert.deepStrictEqual(did, [])
      await chat.turn(call("remove"))
      assert.deepStrictEqual(did, ["remove"])
    }
  },
  {
    name: "no command starts behind one that a person has denied",
    cells: {
      ...everywhere,
      ...ownHandlers("a command is never a handler of effect/ai"),
      turns: "the framework asks, and its adapter's tests cover that"
    },
    check: async (path, { did, write }) => {
      const stash = write("stash", { ...asCommand, approval: "always" })
      await using chat = await path.open({ tools: [stash, write("discard", asCommand)] })
      await chat.turn(call("stash"), call("discard"))
      await chat.approve!(false)
      assert.deepStrictEqual(did, [])
    }
  },
  {
    name: "after a timeout, the model reads the output so far",
    cells: {
      ...everywhere,
      program: inOuterCall,
      guarded: "the handler keeps its own timeout, so Toolscope only sees an error"
    },
    check: async (path, { write }) => {
      const execute: Spec["execute"] = (params, context) => (
        context.progress({ output: "3 rows" }),
        hang(params, context)
      )
      await using chat = await path.open({ tools: [write("migrate", { ...asCommand, timeout: 200, execute })] })
      await chat.turn(call("migrate"))
      assert.include(chat.read(), "3 rows")
    }
  },
  {
    name: "after a command has failed inside a request, the model reads its output, and that the write may have happened",
    cells: { ...everywhere, composite: inOuterCall, program: inOuterCall },
    check: async (path, { write }) => {
      const lengths = { stdout: 0, stderr: 9 }
      const failure = new Shell.CommandFailed({ exitCode: 1, output: "no remote", truncated: false, lengths })
      const push = write("push", {
        contract: Contract.request() as Spec["contract"],
        execute: () => Promise.reject(failure)
      })
      await using chat = await path.open({ tools: [push] })
      await chat.turn(call("push"))
      assert.include(chat.read(), "no remote")
      assert.match(chat.read(), /may (still )?have (happened|acted)/)
    }
  }
]
