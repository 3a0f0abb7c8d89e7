/**
 * Applies `authorize` and `toolApproval` in the adapter. The AI SDK asks for approvals before the turn runs, so a direct call
 * gets its verdict then. The core enforces that verdict, or asks the rules itself, whatever the application has passed to the AI SDK.
 */
import type { Authorize, CallToAuthorize, Contract, Question } from "@toolscope/promise"
import { amended, dataOf, decide, placesOfCalls, type Verdict } from "@toolscope/promise/internal/shared/authorize"
import type { ModelMessage } from "ai"
import { approvalsIn } from "./approvals.ts"
import type { Arrival } from "./arrival.ts"
import { decoded, runCodeName } from "./code.ts"
import { readParams } from "./ownTools.ts"
import { type Asked, byToolApproval, type Rules } from "./toolApproval.ts"

type Given = Rules & { readonly authorize?: Authorize<ModelMessage> | undefined }

const questionOf = (id: string, tool: string): Question => ({
  ...{ id, tool, runId: "", call: "", prompt: "", schema: {}, askedAt: 0 },
  kind: "approval",
  state: "answered"
})

export class Rulings {
  private readonly given: Given
  private readonly contracts: ReadonlyMap<string, Contract>
  private readonly byKey: ReadonlyMap<string, Arrival>
  /** By the messages of a turn: its calls so far, and their verdicts. */
  private readonly turns = new WeakMap<object, Array<{ readonly asked: Asked; readonly verdict: Verdict }>>()
  /** The AI SDK tells only `toolApproval` these. */
  private contexts: Pick<Asked, "runtimeContext" | "toolsContext"> = {}

  constructor(given: Given, contracts: Rulings["contracts"], byKey: Rulings["byKey"]) {
    this.given = given
    this.contracts = contracts
    this.byKey = byKey
  }

  private plannedOf({ input, toolName: tool }: Asked): CallToAuthorize["beside"][number] {
    return { tool, params: readParams(this.given.tools[tool], input), contract: dataOf(this.contracts.get(tool)!) }
  }

  private decide(call: CallToAuthorize, asked: Asked): Promise<Verdict> {
    const { authorize, tools } = this.given
    const ofSdk: Authorize = () => byToolApproval(this.given, { ...this.contexts, ...asked })
    return decide([...(Object.hasOwn(tools, call.tool) ? [ofSdk] : []), ...(authorize ? [authorize] : [])], call)
  }

  /** The verdict about a call of the model, while the AI SDK can still ask a person. */
  async before(asked: Asked): Promise<Verdict> {
    const { messages, runtimeContext, toolCallId, toolName, toolsContext } = asked
    if (runtimeContext !== undefined) this.contexts = { runtimeContext, toolsContext }
    const tool = Object.hasOwn(this.given.tools, toolName) ? this.given.tools[toolName] : undefined
    // the provider has run its own tool already
    if (tool === undefined || Reflect.get(tool, "isProviderExecuted") === true) return { decision: "allow" }
    // the AI SDK checks an approval before it runs the call, and `rule` then sees the edit too
    if (approvalsIn(messages).has(toolCallId) && Reflect.get(tool, "execute") !== undefined) return { decision: "ask" }
    const turn = this.turns.get(messages) ?? this.turns.set(messages, []).get(messages)!
    const beside = turn.map((one) => this.plannedOf(one.asked))
    const call = { ...this.plannedOf(asked), around: [], beside, approval: undefined, messages, user: undefined }
    const verdict = await this.decide(call, asked)
    turn.push({ asked, verdict })
    return verdict
  }

  readonly rule: Authorize = async (call) => {
    const { key = "", path } = placesOfCalls.get(call)!
    const own = this.byKey.get(key)
    const running = [...this.byKey.values()]
    const outer = own ?? running.find(({ tool }) => tool === (call.around.at(-1)?.tool ?? runCodeName)) ?? running[0]!
    const { messages } = outer.options
    const [toolCallId, input] = own === undefined ? [path, await decoded(call.params)] : [own.id, own.input]
    const asked: Asked = { toolName: call.tool, toolCallId, input, messages, context: outer.options.context }
    const approved = own && approvalsIn(messages).get(own.id)
    const approval = call.approval ?? (approved && questionOf(approved.id, call.tool))
    const isSame = ({ asked: one }: { readonly asked: Asked }) =>
      one.toolCallId === toolCallId && one.toolName === call.tool && one.input === input
    const known = approval === undefined ? this.turns.get(messages)?.find(isSame)?.verdict : undefined
    const params = own === undefined ? input : readParams(this.given.tools[call.tool], input)
    const verdict = known ?? (await this.decide(amended(call, { params, messages, approval }), asked))
    return approved !== undefined && asksOwner(verdict) ? "allow" : verdict
  }
}

export const asksOwner = (verdict: Verdict | undefined): boolean =>
  verdict?.decision === "ask" && verdict.approver === undefined
