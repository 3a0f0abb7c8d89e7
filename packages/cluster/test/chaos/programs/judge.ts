/**
 * Judges one order by the services' ledger. It must have one booking, one charge and one mail, or an alert that is still open.
 */
import type { Inbox } from "@toolscope/core"
import { traitsOf } from "./checkout.ts"
import { services, type Write } from "./shop.ts"

export interface OrderFacts {
  readonly order: number
  readonly writes: ReadonlyArray<Write>
  /** When a person first said yes or no. */
  readonly decidedAt: number | undefined
  /** When the signal was first sent. */
  readonly shippedAt: number | undefined
  readonly alerts: ReadonlyArray<Inbox.Entry>
  readonly openEntries: ReadonlyArray<Inbox.Entry>
  /** The tag of `Program.status`, or that of the child for which the job waits. */
  readonly status: string | undefined
  readonly result: string | undefined
}

export const hasOpenAlert = ({ alerts, openEntries }: Pick<OrderFacts, "alerts" | "openEntries">): boolean =>
  alerts.some(({ id }) => openEntries.some((entry) => entry.id === id && entry.owner === "person"))

const describeEntry = ({ error, kind, tool, why }: Inbox.Entry): string => `${kind} of ${tool} (${error}; ${why})`

export const judgeOrder = (facts: OrderFacts): ReadonlyArray<string> => {
  const { alerts, decidedAt = Infinity, openEntries, order, result, shippedAt = Infinity, status, writes } = facts
  const { isDenied, isNeglected, mayNeedPerson } = traitsOf(order)
  const problems: Array<string> = []
  const check = (holds: boolean, problem: string): void => {
    if (!holds) problems.push(`order ${order} ${problem}`)
  }
  const [booking, charge, mail] = services.map((service) => {
    const made = writes.filter((write) => write.service === service)
    check(made.length <= 1, `has ${made.length} writes at the ${service}`)
    return made.find(({ isCancelled }) => !isCancelled)
  })
  if (charge !== undefined) {
    check(!isDenied && charge.at >= decidedAt, "was charged without an approval")
    check(charge.after === booking?.receipt, "was charged for a booking that it does not have")
  }
  if (mail !== undefined) {
    check(mail.after === charge?.receipt, "has a mail about a charge that it does not have")
    check(mail.at >= shippedAt, "was mailed before its signal")
  }
  // an alert for every order would satisfy the other rules
  for (const alert of alerts)
    check(mayNeedPerson && alert.kind === "doubt", `has a needless alert: ${describeEntry(alert)}`)
  const entries = openEntries.map(describeEntry).join(", ")
  if (status === "Succeeded") {
    if (isDenied) check(booking === undefined && result === "denied", "was denied, and has kept its booking")
    else check(mail !== undefined && result === mail.receipt, `has succeeded with ${result}, which is not its mail`)
    check(openEntries.length === 0, `has succeeded, and is still in the inbox: ${entries}`)
  } else if (hasOpenAlert(facts)) {
    check(isNeglected, `has an alert that the operator could not settle: ${entries}`)
    check(status === "AwaitsOperator", `waits for a person, and its status is ${status}`)
  } else check(false, `has neither finished nor an open alert. Its status is ${status}. Its entries: ${entries}`)
  return problems
}
