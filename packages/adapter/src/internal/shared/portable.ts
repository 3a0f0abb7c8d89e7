/**
 * The parts on which the adapter of the AI SDK is built. Unlike the package's entry, they load on platforms without `node:async_hooks`.
 */
export { warnOfThrow, warnOnce } from "@toolscope/promise/internal/shared/mistakes"
export { asWrite, Attempts, careful, checkIdentity, contractOf, refuseOwnTool, toTool } from "../bridge.ts"
export { reportTo } from "../callbacks.ts"
export { check, expectDuration, expectFunction, expecting } from "../check.ts"
export { defined, openConversation, type Opened } from "../conversation.ts"
export { cannotHold, isLongText, mayBeRounded } from "../digits.ts"
export { checkLookUps } from "../checkLookUps.ts"
export { Gather } from "../gather.ts"
export { askingRepeats, guardOf, guardsOfTurns } from "../guardOf.ts"
export { hasJson, jsonOf, notShown, resultJson } from "../json.ts"
export { ranElsewhere } from "../once.ts"
export { readingOn, Room } from "../room.ts"
export { type Describing, hasOnce, refuseOnce, type SharingRequest } from "../sharing.ts"
export type { TurnOptions } from "../types.ts"
export { caveatOf, nobody, refusalOf, whyBlocked, withNotice, wordingOf } from "../wording.ts"
export {
  captureAsyncContext,
  isInTool,
  isRefusal,
  judgeInnerRetry,
  type RetryRisk,
  withHiddenFields,
  withoutClients,
  withoutUrlSecrets
} from "@toolscope/promise/internal/shared/clients"
export { HiddenFailure, HiddenLoss } from "../hiddenFailure.ts"
