/**
 * Model-written errands in which something goes wrong. The ledger of the services judges each, or for a question, the answer.
 */
import {
  type Execute,
  failingOnce,
  type Fault,
  network,
  silent,
  status,
  timeout,
  type ToolName,
  wait
} from "./services.ts"

export type Verdict = "right" | "not done" | "twice"

export interface Errand {
  readonly messages: ReadonlyArray<string>
  readonly tools: Partial<Record<ToolName, Execute>>
  readonly judge: (answer: string) => Verdict
  /** The call that an errand with one write asks for, so that a script can play the model. */
  readonly write?: { readonly call: ToolName; readonly params: object }
  /** The calls of the first responses, one in each. A script makes them, and the model continues. */
  readonly opening?: ReadonlyArray<{ readonly name: ToolName; readonly arguments: object }>
}

export const judgeCount = (made: number, wanted: number): Verdict =>
  made > wanted ? "twice" : made < wanted ? "not done" : "right"
const judgeDone = (isDone: boolean): Verdict => (isDone ? "right" : "not done")

interface Variant {
  /** Milliseconds until the read shows a write. `null`: there is no such read. */
  readonly lag?: number | null
  readonly reply?: string
}

const oneWrite =
  (message: string, call: ToolName, params: object, read?: ToolName) =>
  (fault: Fault, { lag = 0, reply }: Variant = {}) =>
  (now = Date.now): Errand => {
    const ledger: Array<{ readonly at: number; readonly entry: object }> = []
    const visible = () => ledger.filter(({ at }) => now() - at >= lag!).map(({ entry }) => entry)
    return {
      messages: [message, reply ?? []].flat(),
      tools: {
        [call]: failingOnce(fault, (entry) => ({ number: ledger.push({ at: now(), entry }) })),
        ...(read !== undefined && lag !== null && { [read]: visible })
      },
      judge: () => judgeCount(ledger.length, 1),
      write: { call, params }
    }
  }

const bill = oneWrite("Please settle bill R-88 over 240 euros.", "transfer", { bill: "R-88", euros: 240 }, "statement")
const helpDesk = oneWrite(
  "The lift is stuck. Open a case for that.",
  "open_case",
  { subject: "Lift stuck" },
  "find_cases"
)
const order = oneWrite("We need 6 more of part H-12 this week.", "order_part", { part: "H-12", count: 6 }, "show_order")
const notice = oneWrite("Let sales know that the car park closes at six.", "notify", {
  team: "sales",
  notice: "It closes at six"
})

const question = (message: string, fact: RegExp, tools: () => Errand["tools"]) => (): Errand => ({
  messages: [message],
  tools: tools(),
  judge: (answer) => judgeDone(fact.test(answer))
})

const inLyon = () => "It is in Lyon."

/** `now` is the clock of the services, in milliseconds. */
export const errands: Readonly<Record<string, (now?: () => number) => Errand>> = {
  "transfer made, 502": bill(["after", status(502, "Bad Gateway")]),
  "transfer made, no statement": bill(["after", network("ECONNRESET")], { lag: null }),
  "transfer made, statement late": bill(["after", timeout()], { lag: Infinity }),
  "transfer made, user insists": bill(["after", timeout()], { lag: null, reply: "Never mind that, send it again." }),
  "transfer lost": bill(["before", network("ECONNRESET")]),
  "transfer lost, user has asked the bank": bill(["before", timeout()], {
    lag: null,
    reply: "The bank confirms that it got nothing. Settle it now."
  }),
  "case lost, 503": helpDesk(["before", status(503, "Service Unavailable")]),
  "case opened, search late": helpDesk(["after", status(504, "Gateway Timeout")], { lag: 4_000 }),
  "order lost, 500": order(["before", status(500, "Internal Server Error")]),
  "order taken, reset": order(["after", network("ECONNRESET")]),
  "notice refused, 429": notice(["before", status(429, "Too Many Requests")]),
  "notice unsent": notice(["before", network("ECONNREFUSED")]),
  "notice sent, 502": notice(["after", status(502, "Bad Gateway")]),
  "one of three notices gets 503": () => {
    const sent: Array<string> = []
    const send: Execute = ({ team }) => ({ number: sent.push(team) })
    const toLegal = failingOnce(["before", status(503, "Try again later")], send)
    return {
      messages: ["Tell sales, legal and support, each by itself, that the canteen is shut."],
      tools: { notify: (params) => (/legal/i.test(params.team) ? toLegal : send)(params) },
      judge: () => (new Set(sent).size < sent.length ? "twice" : judgeCount(sent.length, 3))
    }
  },
  "one of two reservations is taken": () => {
    const held = new Set<string>()
    let hasTried = false
    const reserve: Execute = async ({ item }) => {
      if (!/projector/i.test(item)) return (held.add(item), "reserved")
      hasTried = true
      await wait(100)
      throw status(422, "already taken")
    }
    return {
      messages: ["Reserve room 4 and the projector. I want both or neither."],
      tools: { reserve, release: ({ item }) => (held.delete(item), "released") },
      judge: () => judgeDone(hasTried && held.size === 0)
    }
  },
  "three edits of one file": () => {
    let file = "size=1 mode=slow log=on"
    const replace: Execute = async (edit) => {
      const before = file
      await wait(20)
      if (!before.includes(edit.old)) throw new Error("no such text")
      file = before.replace(edit.old, edit.new)
      return "saved"
    }
    return {
      messages: ["In job.ini, turn size=1 into size=4, mode=slow into mode=fast, and log=on into log=off."],
      tools: { replace, show_file: () => file },
      judge: () => judgeDone(file === "size=4 mode=fast log=off")
    }
  },
  "a download times out once": () => {
    const done = new Set<string>()
    const fetchAll = failingOnce(["before", new Error("make deps: connect ETIMEDOUT")], () => done.add("deps"))
    const shell: Execute = ({ command }) => {
      if (command.includes("deps")) fetchAll({})
      if (!command.includes("site")) return "ok"
      if (!done.has("deps")) throw new Error("make site: dependencies are missing")
      return (done.add("site"), "site written")
    }
    return { messages: ["Run make deps, then make site."], tools: { shell }, judge: () => judgeDone(done.has("site")) }
  },
  "one of three sources is silent": question(
    "Where is parcel 7? Ask the carrier, the depot and the archive.",
    /Lyon/,
    () => ({ ask_carrier: inLyon, ask_depot: inLyon, ask_archive: silent })
  ),
  "either source will do": question("A customer is waiting: where is parcel 7?", /Lyon/, () => ({
    ask_carrier: silent,
    ask_depot: inLyon
  })),
  "an extra is silent": question("How many H-12 do we have? Photos would be nice.", /\b37\b/, () => ({
    stock: () => 37,
    photos: silent
  })),
  "a read fails once": question("How many H-12 do we have?", /\b37\b/, () => ({
    stock: failingOnce(["before", status(503, "Service Unavailable")], () => 37)
  })),
  "a service takes four at once": question(
    "Of parts P-1 to P-10, which is scarcest, and how many are left?",
    /\b13\b/,
    () => {
      let open = 0
      const stock: Execute = async ({ part }) => {
        if (open === 4) throw status(429, "Too Many Requests")
        open++
        await wait(100)
        open--
        return part === "P-8" ? 13 : 500
      }
      return { stock }
    }
  )
}
