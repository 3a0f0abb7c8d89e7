/**
 * Compares the recorded commands and routes with the current ones.
 */
import { required } from "./routes.ts"

/** Whether an obligation concerns a command, a route or an object that clients could already use. */
const concernsOld = (fact: string, old: ReadonlySet<string>): boolean => {
  const owner = fact.slice(required.length).replace(/\.[^.]*$| (query|header|path) \S+$| <argument \d+>$/, "")
  return old.has(owner) || old.has(`${owner} object`)
}

export const surfaceBreaks = (recorded: string, current: string): ReadonlyArray<string> => {
  const [old, now] = [new Set(recorded.trim().split("\n")), new Set(current.trim().split("\n"))]
  return [
    ...[...old].filter((fact) => !fact.startsWith(required) && !now.has(fact)).map((fact) => `${fact} is gone`),
    ...[...now]
      .filter((fact) => fact.startsWith(required) && !old.has(fact) && concernsOld(fact, old))
      .map((fact) => `${fact.slice(required.length)} is now required`)
  ]
}
