// Runs before each file of `npm test`.
import { useVirtualTime } from "./vitest.virtualClock.ts"

useVirtualTime()
