/**
 * Makes random deployments, and compares their reports with the records of the bank.
 */
import { payees, type Deployment, type play, type Scenario, shapes, type Version } from "./deployments.ts"

export const scenarioOf = (seed: number): Scenario => {
  let state = seed
  const below = (n: number) => {
    state = (state + 0x9e3779b9) | 0
    const mixed = Math.imul(state ^ (state >>> 16), 0x21f0aaad)
    return (Math.imul(mixed ^ (mixed >>> 15), 0x735a2d97) >>> 8) % n
  }
  const pick = <const A>(...choices: ReadonlyArray<A>) => choices[below(choices.length)]!
  const shape = pick(...(Object.keys(shapes) as Array<Scenario["shape"]>))
  const fresh = (): Version => ({
    reads: below(10) === 0,
    commit: pick("atStart", "marked"),
    repeat: pick("never", "never", "keyed", "natural"),
    probe: pick(false, false, true),
    undo: pick("custom", "custom", "atCommit", undefined, undefined),
    approval: pick("always", "byContract", undefined, undefined, undefined),
    locks: pick(false, false, true)
  })
  const [asks, retries] = [below(4) === 0, below(4) === 0]
  const length = pick(2, 3, 3, 4)
  let version = fresh()
  const next = (_: unknown, i: number): Deployment => {
    version = { ...version, ...Object.fromEntries(Object.entries(fresh()).filter(() => below(5) < 2)) }
    // an atomic refuses a tool without an undo, so the session diverges until a later deployment brings one
    const mayDiverge = i > 0 && i < length - 1 && below(2) === 0
    if (shape.startsWith("atomic") && !mayDiverge) version = { ...version, undo: version.undo ?? "custom" }
    if (version.undo === "atCommit" || (retries && version.repeat === "never"))
      version = { ...version, commit: "marked" }
    const at = 5 + 10 * below(pick(5, 16))
    const end = pick({ ticks: 1 + below(14) }, { crashAt: at }, { handOverAt: at, drain: pick(0, 20, 100) })
    const reply = () => pick("answer", "answer", "deny", undefined)
    return { version, end, replies: { ada: reply(), bob: reply() } }
  }
  const deployments = Array.from({ length }, next)
  return { shape, asks, retries, limit: pick("concurrency", "permits", "budget", undefined, undefined), deployments }
}

const needsApproval = ({ approval, reads, undo }: Version) =>
  approval === "always" || (approval === "byContract" && !reads && undo === undefined)

export const faultsOf = (
  { asks, limit, shape }: Scenario,
  { bank: { entries, payments }, journal, processes, report, status }: Awaited<ReturnType<typeof play>>
): ReadonlyArray<string> => {
  if (status !== "ended") return [`the session is ${status}`]
  const faults: Array<string> = []
  const effects = report!.calls.flatMap(({ effects }) => effects)
  const canAlwaysUndo = processes.every(({ version }) => version.undo === "custom" && !version.reads)
  for (const to of payees) {
    const own = entries.filter((entry) => entry.to === to)
    const count = (what: string) => own.filter((entry) => entry.what === what).length
    if (count("paid") > 1) faults.push(`${to} was paid twice`)

    const stays = payments.some((payment) => payment.to === to)
    const state = effects.find(({ key }) => key.includes(`/${to}`))?.state ?? "absent"
    const isGone = state === "absent" || state === "compensated"
    if (stays ? isGone : state === "committed") faults.push(`the payment to ${to} is wrongly ${state}`)
    const outcome = report!.calls.find(({ id }) => id.endsWith(to))?.outcome._tag
    if (stays && ["Cancelled", "Skipped", "Denied"].includes(outcome!)) faults.push(`${to} is ${outcome}, but was paid`)

    const mustGo = /atomic/i.test(shape) || (shape.startsWith("fallback") && to === "ada")
    if (mustGo && stays && canAlwaysUndo && state !== "unknown") faults.push(`the refund of ${to} was lost: ${state}`)
    if (shape === "atomic" && stays && state !== "compensationFailed") faults.push(`${to} stays ${state}`)
    if (!mustGo && outcome === "Succeeded" && count("refunded") > 0) faults.push(`${to} was refunded without reason`)

    const began = own.find(({ what }) => what === "began")
    if (began === undefined) continue
    if (count("deny") > 0) faults.push(`${to} began, but was denied`)
    // a crash may come between the stored start of an attempt and its handler
    const mayHaveBegun = journal.some((event) => {
      const by = Math.floor(event.time / 100_000)
      return (
        event.type === "attempt.started" &&
        event.call.endsWith(to) &&
        by < began.by &&
        "ticks" in (processes[by]!.end ?? {})
      )
    })
    const isApproved = own.slice(0, own.indexOf(began)).some(({ what }) => what === "answer")
    if (needsApproval(processes[began.by]!.version) && !isApproved && !mayHaveBegun)
      faults.push(`${to} began without approval`)
  }
  if (shape.startsWith("fallback") && payments.length > 1) faults.push("the fallback paid too")
  processes.forEach(({ version: { locks, reads } }, by) => {
    const isSerial =
      (locks === true && !reads) || limit === "permits" || (limit === "concurrency" && !/child/i.test(shape))
    const calls = entries.filter((entry) => entry.by === by && (entry.what === "began" || entry.what === "ended"))
    // a handler that waits for an answer holds no permit
    if (isSerial && !asks && calls.some(({ what }, i) => what === "began" && calls[i - 1]?.what === "began"))
      faults.push("two calls overlapped")
  })
  return faults
}
