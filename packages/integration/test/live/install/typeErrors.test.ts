/**
 * The compiler's message for a common mistake names its cause.
 */
import { assert, describe, it } from "@effect/vitest"
import { join } from "node:path"
import { root } from "../../install/packages.ts"
import { run, write } from "../../install/project.ts"

const withEffect = (options: string) => `
import { Contract, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
class NotFound extends Schema.TaggedError<NotFound>()("NotFound", {}) {}
class Busy extends Schema.TaggedError<Busy>()("Busy", {}) {}
export const Count = Tool.make("count", { contract: Contract.readOnly, success: Schema.Number, ${options} })`

const withComposite = (options: string) => `
import { Fanout, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
class NotFound extends Schema.TaggedError<NotFound>()("NotFound", {}) {}
declare const Find: Tool.Tool<"find", {}, number, NotFound, never>
export const Count = Tool.composite("count", { tools: [Find], ${options} })`

/** The advice comes in the first line after those that only announce the overloads. */
const adviceFirst =
  /^.*No overload matches this call.\n.*gave the following error.\n.*NotFound.*DeclareErrorInFailureOrCatchIt/

const withPromises = (options: string) => `
import { contract, tool } from "@toolscope/promise"
import * as z from "zod"
export const count = tool({ name: "count", contract: contract.readOnly, ${options} })`

const withAgent = (options: string) => `
import { Agent } from "@toolscope/agent"
export const answer = Agent.make("clerk", {
${options} }).run("Hello")`

const wrongResult = /Type '(string|"3")' is not assignable to type 'number/
const mistakes: Record<string, readonly [code: string, cause: RegExp]> = {
  result: [withEffect(`handler: () => Effect.succeed("3")`), wrongResult],
  resultOfGenerator: [withEffect(`handler: (_) => Effect.gen(function* () { return "3" })`), wrongResult],
  undeclared: [
    withEffect(`handler: () => Effect.fail(new NotFound())`),
    /declare this error in the option `failure`.*'NotFound'/
  ],
  otherError: [
    withEffect(`failure: Busy, handler: () => Effect.fail(new NotFound())`),
    /'NotFound' is not assignable to type '.*Busy/
  ],
  undeclaredInComposite: [withComposite(`handler: () => Fanout.call(Find)`), adviceFirst],
  undeclaredInGenerator: [
    withComposite(`handler: (_) => Effect.gen(function* () { return yield* Fanout.call(Find) })`),
    adviceFirst
  ],
  declaredInComposite: [withComposite(`failure: NotFound, handler: () => Fanout.call(Find)`), /^$/],
  misspelt: [withEffect(`timout: 1`), /'timout' does not exist/],
  agentValue: [withAgent(`maxTurns: "3"`), /^agentValue.mts\(4,1\)(?![^]*agentValue.mts)/],
  agentName: [withAgent(`maxSteps: 3`), /^agentName.mts\(4,1\)(?![^]*agentName.mts)/],
  promiseResult: [withPromises(`result: z.number(), execute: async (_) => "3"`), wrongResult],
  promiseParameter: [
    withPromises(`parameters: z.object({ n: z.number() }), execute: ({ m }) => m`),
    /Property 'm' does not exist/
  ]
}

describe.each(["typescript", "ts7"])("under %s", (compiler) => {
  it("each mistake in a tool is reported by its cause", async () => {
    const folder = join(root, "packages/integration/.cache", `mistakes-${compiler}`)
    const compilerOptions = { strict: true, noEmit: true, skipLibCheck: true, module: "nodenext", types: ["node"] }
    write(folder, [
      ["tsconfig.json", JSON.stringify({ compilerOptions })],
      ...Object.entries(mistakes).map(([name, [code]]) => [`${name}.mts`, code] as const)
    ])
    const { out } = await run("node", [join(root, "node_modules", compiler, "bin/tsc")], folder)
    const errors = out.split(/^(?=\S)/m)
    for (const [name, [, cause]] of Object.entries(mistakes))
      assert.match(errors.filter((error) => error.startsWith(`${name}.mts`)).join(""), cause, `${name}\n${out}`)
    if (compiler === "ts7") assert.notInclude(out, "'handler' does not exist")
  })
})
