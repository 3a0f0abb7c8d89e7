import { testFanouts, testSessions } from "./sweeps.ts"

testFanouts(40)
testSessions(20)
