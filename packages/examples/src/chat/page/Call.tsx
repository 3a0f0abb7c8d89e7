/**
 * One call of a tool: its state, its parameters and result as lists, and the buttons that approve or skip it.
 */
import { type DynamicToolUIPart, getToolName, type ToolUIPart, type UIMessage } from "ai"

const Value = ({ value }: { readonly value: unknown }) => {
  if (typeof value !== "object" || value === null) return String(value)
  if (Array.isArray(value)) return value.map((item, i) => <Value key={i} value={item} />)
  return (
    <dl>
      {Object.entries(value).map(([name, field]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>
            <Value value={field} />
          </dd>
        </div>
      ))}
    </dl>
  )
}

const labels = {
  "input-streaming": "being written",
  "input-available": "running",
  "approval-requested": "waiting for you",
  "approval-responded": "running",
  "output-available": "done",
  "output-denied": "denied",
  "output-error": "failed"
}

interface Props {
  readonly part: ToolUIPart | DynamicToolUIPart
  /** The server may or may not have the decision: a lost response looks like a lost request. */
  readonly isUnconfirmed: boolean
  /** The Stop will withdraw the approval. */
  readonly isStopUnsent: boolean
  readonly reply: (approval: { readonly id: string; readonly approved: boolean }) => void
  readonly skip: (call: string) => void
}

interface Late {
  readonly toolCallId: string
  readonly outcome: string
  readonly output?: unknown
  readonly errorText?: string
  readonly withdrawn?: true
}

/** `useChat` cannot change an earlier answer. So a call that ends after the next message has its result in a later one. */
export const withLateResult = (part: Props["part"], messages: ReadonlyArray<UIMessage>): Props["part"] => {
  if (part.state === "input-streaming" || part.state.startsWith("output")) return part
  const late = messages
    .flatMap(({ parts }) => parts.flatMap((one) => (one.type === "data-background" ? [one.data as Late] : [])))
    .find(({ toolCallId }) => toolCallId === part.toolCallId)
  if (late === undefined) return part
  const { errorText, output, ...toolMetadata } = late
  const state = errorText === undefined ? "output-available" : "output-error"
  return { ...part, state, output, errorText, toolMetadata } as Props["part"]
}

/** A call that `contract.once` has kept from running again gets the result of the first one, with a warning. */
const isRepeat = ({ state, toolMetadata }: Props["part"]): boolean =>
  state === "output-available" && toolMetadata?.["repeated"] === true

const labelOf = (part: Props["part"], isUnconfirmed: boolean): string => {
  const { approval, state, toolMetadata } = part
  if (state === "approval-responded" && isUnconfirmed) return "not confirmed"
  if (state === "approval-responded" && !approval.approved) return "denied"
  if (isRepeat(part)) return "not run again"
  if (state !== "output-error") return labels[state]
  // the SDK has no state for a call that was withdrawn, cancelled or undone, or whose outcome is unknown
  return toolMetadata?.["withdrawn"] === true ? "withdrawn" : String(toolMetadata?.["outcome"]).toLowerCase()
}

export const Call = ({ isStopUnsent, isUnconfirmed, part, reply, skip }: Props) => (
  <section className={`call ${isRepeat(part) ? "repeat" : part.state}`}>
    <header>
      <b>{getToolName(part)}</b>
      <span>{labelOf(part, isUnconfirmed)}</span>
    </header>
    {part.input !== undefined && <Value value={part.input} />}
    {part.state === "output-available" && (
      <div className="result">
        {isRepeat(part) && "The earlier result: "}
        <Value value={part.output} />
      </div>
    )}
    {part.state === "output-error" && <div className="result">{part.errorText}</div>}
    {part.state === "input-available" && (
      <footer>
        <button onClick={() => skip(part.toolCallId)}>Skip</button>
      </footer>
    )}
    {part.state === "approval-requested" && (
      <footer>
        <p>{part.approval.requestReason}</p>
        <button disabled={isStopUnsent} onClick={() => reply({ id: part.approval.id, approved: true })}>
          Approve
        </button>
        <button onClick={() => reply({ id: part.approval.id, approved: false })}>Deny</button>
      </footer>
    )}
  </section>
)
