/**
 * A set without an order, for a long-lived owner of short-lived members. A `Set` copies its table as members come and go, and its dead
 * copies keep them in memory until a full collection: see "Garbage" in development.md.
 */
export class UnorderedSet<A extends object> implements Iterable<A> {
  private readonly members: Array<A> = []
  private readonly indexes = new WeakMap<A, number>()

  add(member: A): void {
    if (!this.indexes.has(member)) this.indexes.set(member, this.members.push(member) - 1)
  }

  delete(member: A): void {
    const index = this.indexes.get(member)
    if (index === undefined) return
    this.indexes.delete(member)
    const last = this.members.pop()!
    if (last === member) return
    this.members[index] = last
    this.indexes.set(last, index)
  }

  /** Do not delete a member during an iteration: that moves the last member into its position. */
  [Symbol.iterator](): Iterator<A> {
    return this.members.values()
  }
}
