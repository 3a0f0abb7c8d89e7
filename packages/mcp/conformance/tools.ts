/**
 * The tools that the suite expects of a server. The suite chooses their names, the keys of their questions and the fields of their forms.
 */
/* eslint-disable @typescript-eslint/no-deprecated -- the suite tests sampling, roots and logging */
import {
  type CallToolResult,
  CLIENT_CAPABILITIES_META_KEY,
  type ContentBlock,
  type ElicitRequestFormParams,
  type InputRequest,
  inputRequired,
  type InputRequiredResult,
  inputResponse,
  ProtocolError,
  ProtocolErrorCode,
  type ServerContext
} from "@modelcontextprotocol/server"
import { randomUUID } from "node:crypto"
import { setTimeout as sleep } from "node:timers/promises"

type Request = ServerContext["mcpReq"]
type Result = CallToolResult | InputRequiredResult
type Handler = (request: Request) => Result | Promise<Result>
type Questions = Record<string, InputRequest>

export const text = (text: string) => ({ type: "text" as const, text })
export const image = {
  type: "image" as const,
  mimeType: "image/png",
  data: "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mP8z8BQDwAEhQGAhKmMIQAAAABJRU5ErkJggg=="
}
const audio = {
  type: "audio" as const,
  mimeType: "audio/wav",
  data: "UklGRiQAAABXQVZFZm10IBAAAAABAAEAQB8AAIA+AAACABAAZGF0YQAAAAA="
}
export const embedded = (uri: string) => ({
  type: "resource" as const,
  resource: { uri, mimeType: "text/plain", text: "An embedded note." }
})

export const form = (properties: ElicitRequestFormParams["requestedSchema"]["properties"]): InputRequest =>
  inputRequired.elicit({ message: "Please fill in this form.", requestedSchema: { type: "object", properties } })
const name = form({ name: { type: "string" } })
const confirm = form({ ok: { type: "boolean" } })
const sample = inputRequired.createMessage({ messages: [{ role: "user", content: text("Say hello.") }], maxTokens: 50 })
const roots = inputRequired.listRoots()
const titled = ["value1", "value2", "value3"].map((value) => ({ const: value, title: `The ${value}` }))
const options = ["option1", "option2", "option3"]

/** The round to which each state that we have issued belongs. */
const issued = new Map<string, number>()

/** Asks these rounds of questions, and repeats a round until it has all its answers. */
const asks =
  (...rounds: ReadonlyArray<Questions>): Handler =>
  ({ inputResponses, requestState }) => {
    const state = requestState()
    const round = typeof state === "string" ? issued.get(state) : 0
    if (round === undefined) throw new ProtocolError(ProtocolErrorCode.InvalidParams, "unknown request state")
    const isAnswered = Object.keys(rounds[round]!).every((key) => inputResponse(inputResponses, key).kind !== "missing")
    const next = isAnswered ? round + 1 : round
    if (next === rounds.length) return { content: [text(`state-ok: ${JSON.stringify(inputResponses)}`)] }
    const nextState = randomUUID()
    issued.set(nextState, next)
    return inputRequired({ inputRequests: rounds[next]!, requestState: nextState })
  }

const returns =
  (...content: Array<ContentBlock>): Handler =>
  () => ({ content })

/** Reports three times while it works. */
const reports =
  (report: (request: Request, percent: number) => Promise<void>): Handler =>
  async (request) => {
    for (const percent of [0, 50, 100]) {
      await report(request, percent)
      await sleep(50)
    }
    return { content: [text("Done.")] }
  }
const logs = reports((request, percent) => request.log("info", `${percent}% done`))

export const tools: Record<string, Handler> = {
  test_simple_text: returns(text("Hello.")),
  test_image_content: returns(image),
  test_audio_content: returns(audio),
  test_embedded_resource: returns(embedded("test://embedded-resource")),
  test_multiple_content_types: returns(text("A picture and a note:"), image, embedded("test://mixed-content-resource")),
  test_error_handling: () => ({ isError: true, content: [text("This tool always fails.")] }),
  test_tool_with_logging: logs,
  test_logging_tool: logs,
  test_tool_with_progress: reports(async ({ _meta, notify }, progress) => {
    const progressToken = _meta?.progressToken
    if (progressToken === undefined) return
    await notify({ method: "notifications/progress", params: { progressToken, progress, total: 100 } })
  }),
  test_sampling: asks({ sample }),
  test_missing_capability: asks({ sample }),
  test_elicitation: asks({ user: form({ username: { type: "string" }, email: { type: "string" } }) }),
  test_streaming_elicitation: asks({ name }),
  test_elicitation_sep1034_defaults: asks({
    defaults: form({
      name: { type: "string", default: "John Doe" },
      age: { type: "integer", default: 30 },
      score: { type: "number", default: 95.5 },
      status: { type: "string", enum: ["active", "inactive", "pending"], default: "active" },
      verified: { type: "boolean", default: true }
    })
  }),
  test_elicitation_sep1330_enums: asks({
    choices: form({
      untitledSingle: { type: "string", enum: options },
      titledSingle: { type: "string", oneOf: titled },
      legacyEnum: { type: "string", enum: ["opt1", "opt2", "opt3"], enumNames: ["One", "Two", "Three"] },
      untitledMulti: { type: "array", items: { type: "string", enum: options } },
      titledMulti: { type: "array", items: { anyOf: titled } }
    })
  }),
  test_input_required_result_elicitation: asks({ user_name: name }),
  test_input_required_result_sampling: asks({ capital_question: sample }),
  test_input_required_result_list_roots: asks({ client_roots: roots }),
  test_input_required_result_request_state: asks({ confirm }),
  test_input_required_result_tampered_state: asks({ confirm }),
  test_input_required_result_multiple_inputs: asks({ user_name: name, greeting: sample, client_roots: roots }),
  test_input_required_result_multi_round: asks({ step1: name }, { step2: form({ color: { type: "string" } }) }),
  test_input_required_result_capabilities: (request) => {
    const declared = (request.envelope as Record<string, object> | undefined)?.[CLIENT_CAPABILITIES_META_KEY] ?? {}
    return asks({ ...("elicitation" in declared && { name }), ...("sampling" in declared && { sample }) })(request)
  }
}
