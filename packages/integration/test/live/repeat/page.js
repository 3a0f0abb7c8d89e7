import { useChat } from "@ai-sdk/react"
import { isToolUIPart, lastAssistantMessageIsCompleteWithApprovalResponses as sendAutomaticallyWhen } from "ai"
import { createElement as h } from "react"
import { createRoot } from "react-dom/client"

const Page = () => {
  const { addToolApprovalResponse, messages, sendMessage, status } = useChat({ id: "chat-1", sendAutomaticallyWhen })
  const show = ({ approval, state, toolCallId: key }) =>
    state === "approval-requested"
      ? h(
          "li",
          { key },
          h("p", { role: "alert" }, approval.requestReason),
          h("button", { onClick: () => addToolApprovalResponse({ id: approval.id, approved: true }) }, "Allow")
        )
      : h("li", { key }, state)
  return h(
    "main",
    null,
    h("ol", null, messages.flatMap(({ parts }) => parts.filter(isToolUIPart)).map(show)),
    h("button", { disabled: status !== "ready", onClick: () => sendMessage({ text: "Mail Bob" }) }, "Send")
  )
}

createRoot(globalThis.document.getElementById("root")).render(h(Page))
