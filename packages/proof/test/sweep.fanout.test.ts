import { scaled } from "../../../scripts/vitest/effort.ts"
import { testFanouts, testSessions } from "./sweeps.ts"

testFanouts(scaled(40))
testSessions(scaled(20))
