/** Describes anything that was thrown. */
export const describe = (u: unknown): string => {
  try {
    return u instanceof Error ? u.message || u.name : String(u)
  } catch {
    return Object.prototype.toString.call(u)
  }
}
