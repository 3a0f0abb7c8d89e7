// Runs before each file of `npm test`.
import { useVirtualTime } from "./virtualClock.ts"

useVirtualTime()
