/**
 * Remembers which composite tools of this process list a tool.
 *
 * The log stores only names, and two services may each have a tool `create`. So the inbox's worker, if it lacks the composite
 * tool that made a call, needs this evidence that the tool it was given is the one that was called.
 */

interface NamedTool {
  readonly name: string
}

/** The tools that the composite tools of one name list under one name. */
interface Listing {
  /** Held weakly, because an application may build its tools for each request. */
  readonly firstTool: WeakSet<NamedTool>
  hasOtherTool: boolean
}

const listings = new Map<string, Listing>()

/** Bounds the memory of an application that names a composite tool after each request. Later names are not recorded. */
const maxListings = 10_000

const listingKey = (compositeName: string, toolName: string): string => JSON.stringify([compositeName, toolName])

export const recordListedTools = (compositeName: string, tools: Iterable<NamedTool>): void => {
  for (const tool of tools) {
    const key = listingKey(compositeName, tool.name)
    const listing = listings.get(key)
    if (listing !== undefined) listing.hasOtherTool ||= !listing.firstTool.has(tool)
    else if (listings.size < maxListings) listings.set(key, { firstTool: new WeakSet([tool]), hasOtherTool: false })
  }
}

/** Whether composite tools of this name list different objects under this name. The log cannot tell which one was called. */
export const isListingAmbiguous = (compositeName: string, toolName: string): boolean =>
  listings.get(listingKey(compositeName, toolName))?.hasOtherTool === true

/**
 * Whether composite tools of this name list this very object, and no other under its name. A copy, such as one behind a
 * guard, does not count.
 */
export const isOnlyToolListedBy = (compositeName: string, tool: NamedTool): boolean => {
  const listing = listings.get(listingKey(compositeName, tool.name))
  return listing !== undefined && !listing.hasOtherTool && listing.firstTool.has(tool)
}
