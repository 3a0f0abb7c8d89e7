import { testFanouts, testSessions } from "../sweeps.ts"

testFanouts()
testSessions(40)
