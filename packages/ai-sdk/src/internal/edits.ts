/**
 * Applies the `params` in the response to an approval. The AI SDK ignores that field, and would run the call as the model wrote it.
 *
 * An *edit* is a person's change to the parameters of a call that they approve.
 */
import { jsonOf, warnOfThrow } from "@toolscope/adapter/internal/shared/portable"
import { type Json, type Question } from "@toolscope/promise"
import { ExactJson } from "@toolscope/promise/internal/shared/adapters"
import { checkAnswer, maskSecrets } from "@toolscope/promise/internal/shared/adapters"
import { asSchema } from "ai"
import type { Approval } from "./approvals.ts"
import type { Arrival } from "./arrival.ts"
import { listIssues } from "./execute.ts"
import type { Options } from "./types.ts"

/** Gives the call its edited input. Returns why it must not start, if the edit cannot be applied. Never rejects. */
export const applyEdit = async (
  arrival: Arrival,
  { request, response }: Approval,
  allowEdits: Options<any>["allowEdits"]
): Promise<string | undefined> => {
  const { approvalId: id, providerExecuted: _executed, type: _type, ...answer } = response
  const isPlainApproval = Object.keys(answer).every((key) => key === "approved" || key === "reason")
  if (isPlainApproval) return undefined
  try {
    const schema = asSchema(arrival.inputSchema)
    const modelParams = jsonOf(request.inputSchemaInput ?? arrival.input) as Json
    // `checkAnswer` refuses a field of the response that only looks like an edit, such as a parameter outside `params`.
    // Give it all declared names as `effectiveParams`, so that it also knows those that the model has left out.
    const declaredFields = Object.keys((await schema.jsonSchema).properties ?? {}).map((name) => [name, null] as const)
    const question = {
      id,
      kind: "approval",
      schema: {},
      params: modelParams,
      effectiveParams: Object.fromEntries(declaredFields)
    }
    const answerProblem = checkAnswer(question as Question, answer)
    if (answerProblem !== undefined) return answerProblem
    const params = jsonOf(answer.params ?? modelParams) as Json
    if (JSON.stringify(params) === JSON.stringify(modelParams)) return undefined
    const [roundedPointer] = ExactJson.roundedIn(answer.params)
    if (roundedPointer !== undefined)
      return `the changes in its approval have an integer at ${roundedPointer} that is too large to be exact`
    const checked = (await schema.validate?.(answer.params)) ?? { success: true, value: answer.params }
    if (!checked.success) {
      const issues = listIssues(checked.error).map(({ message, path = [] }) => {
        const keys = path.map((token) => String(typeof token === "object" ? token.key : token))
        return `${["/params", ...keys].join("/")}: ${message}`
      })
      return `the person who approved it changed its parameters, but they are invalid (${issues.join("; ")})`
    }
    const maskedParams = maskSecrets(await schema.jsonSchema, params)
    const edit = { id: arrival.id, tool: arrival.tool, input: checked.value }
    if (!(typeof allowEdits === "function" ? await allowEdits(edit) : allowEdits))
      return `the person who approved it changed its parameters to ${JSON.stringify(maskedParams)}, but the application does not allow that (allowEdits)`
    arrival.replaceInput(checked.value, maskedParams)
    return undefined
  } catch (error) {
    warnOfThrow("the check of an edited approval", "its call does not start", error)
    // the model reads this message, and an error of the application may contain credentials
    return "the changes in its approval could not be checked"
  }
}
