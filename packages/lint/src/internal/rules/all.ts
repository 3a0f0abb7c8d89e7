import type { Rule } from "../rule.ts"
import { noDetachedEffect } from "./noDetachedEffect.ts"
import { noFinallyInEffect } from "./noFinallyInEffect.ts"
import { noIgnoredSignal } from "./noIgnoredSignal.ts"
import { noRaceTimeout } from "./noRaceTimeout.ts"
import { noUnboundedFanOut } from "./noUnboundedFanOut.ts"
import { noUngatedWrite } from "./noUngatedWrite.ts"
import { noUnownedFanOut } from "./noUnownedFanOut.ts"
import { noUnsafeRetry } from "./noUnsafeRetry.ts"
import { preferAdapter } from "./preferAdapter.ts"
import { preferShell } from "./preferShell.ts"
import { requireContract } from "./requireContract.ts"

export const rules: ReadonlyArray<Rule> = [
  noFinallyInEffect,
  noUnsafeRetry,
  noDetachedEffect,
  noIgnoredSignal,
  noRaceTimeout,
  noUnboundedFanOut,
  noUngatedWrite,
  noUnownedFanOut,
  preferAdapter,
  preferShell,
  requireContract
]
