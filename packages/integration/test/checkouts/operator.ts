/**
 * Does what docs/operating.md says for an entry, one step at a time, and answers from the ledger.
 */
import { Inbox, type Log } from "@toolscope/core"
import { run, type World } from "./shop.ts"

export const cancelOrder = async ({ ledger, trip }: World, log: Log.Log): Promise<void> => {
  for (const { id, tool } of ledger.standing()) {
    ledger.remove(id)
    await run(Inbox.release(log, tool, { trip }, { requestId: id }))
  }
}

/** `meanwhile` happens between the operator's two steps. */
export const obey = async (
  world: World,
  log: Log.Log,
  { error = "", id, kind, requestId = "", review, tool }: Inbox.Entry,
  meanwhile?: () => Promise<unknown>
): Promise<void> => {
  const { ledger } = world
  ledger.note(`entry: ${review ?? kind} ${tool} ${requestId.slice(0, 4)} (${error})`)
  const close = async (as: "happened" | "notHappened"): Promise<boolean> => {
    const refusal = await run(Inbox.close(log, id, as)).then(
      () => undefined,
      (error: unknown) => String(error)
    )
    ledger.note(refusal ?? `closed as ${as}`)
    return refusal === undefined
  }
  const remove = (): void => {
    // a turn has no final call, so it takes back both of its writes
    const isPaid = world.story.program !== "turn" && ledger.isWhole && ledger.standing(tool)[0]?.id === requestId
    ledger.check(!isPaid, "an entry asks to remove what is paid")
    ledger.remove(requestId)
  }

  if (kind === "undo" && error.startsWith("it stayed for a final call")) {
    const isClosed = await close("notHappened")
    await meanwhile?.()
    if (isClosed) remove()
    return
  }
  const hasHappened = kind === "doubt" && ledger.has(requestId)
  if (kind === "undo") remove()
  await meanwhile?.()
  const isClosed = await close(hasHappened ? "happened" : "notHappened")
  const isLate = isClosed && hasHappened && error.endsWith("its scope was undone")
  if (isLate && !ledger.isWhole) await cancelOrder(world, log)
}
