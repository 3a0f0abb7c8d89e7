/**
 * Applies the `params` in the response to an approval. The AI SDK ignores that field, and would run the call as the model wrote it.
 */
import { warnOfThrow } from "@toolscope/adapter/internal/shared/portable"
import { jsonOf } from "@toolscope/adapter/internal/shared/portable"
import { checkAnswer, ExactJson, type Json, maskSecrets, type Question } from "@toolscope/promise"
import { asSchema } from "ai"
import type { Approval } from "./approvals.ts"
import type { Arrival } from "./arrival.ts"
import { issuesOf } from "./execute.ts"
import type { Options } from "./types.ts"

/** Gives the call its edited input. Returns why it must not start, if the edit cannot be applied. Never rejects. */
export const applyEdit = async (
  arrival: Arrival,
  { request, response }: Approval,
  allowEdits: Options<any>["allowEdits"]
): Promise<string | undefined> => {
  const { approvalId: id, providerExecuted: _executed, type: _type, ...answer } = response
  if (Object.keys(answer).every((key) => key === "approved" || key === "reason")) return undefined
  try {
    const schema = asSchema(arrival.inputSchema)
    const written = jsonOf(request.inputSchemaInput ?? arrival.input) as Json
    // a field counts as a parameter even if the model has left it out
    const declared = Object.keys((await schema.jsonSchema).properties ?? {}).map((name) => [name, null] as const)
    const question = {
      id,
      kind: "approval",
      schema: {},
      params: written,
      effectiveParams: Object.fromEntries(declared)
    }
    const malformed = checkAnswer(question as Question, answer)
    if (malformed !== undefined) return malformed
    const params = jsonOf(answer.params ?? written) as Json
    if (JSON.stringify(params) === JSON.stringify(written)) return undefined
    const [rounded] = ExactJson.roundedIn(answer.params)
    if (rounded !== undefined)
      return `the changes in its approval have an integer at ${rounded} that is too large to be exact`
    const checked = (await schema.validate?.(answer.params)) ?? { success: true, value: answer.params }
    if (!checked.success) {
      const issues = issuesOf(checked.error).map(({ message, path = [] }) => {
        const keys = path.map((token) => String(typeof token === "object" ? token.key : token))
        return `${["/params", ...keys].join("/")}: ${message}`
      })
      return `the person who approved it changed its parameters, but they are invalid (${issues.join("; ")})`
    }
    const shown = maskSecrets(await schema.jsonSchema, params)
    const edit = { id: arrival.id, tool: arrival.tool, input: checked.value }
    if (!(typeof allowEdits === "function" ? await allowEdits(edit) : allowEdits))
      return `the person who approved it changed its parameters to ${JSON.stringify(shown)}, but the application does not allow that (allowEdits)`
    arrival.edit(checked.value, shown)
    return undefined
  } catch (error) {
    warnOfThrow("the check of an edited approval", "its call does not start", error)
    // the model reads this message, and an error of the application may contain credentials
    return "the changes in its approval could not be checked"
  }
}
