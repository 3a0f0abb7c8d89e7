/**
 * A provider may fail to write a valid call, and still answer with status 200. Such a response is discarded, and the same
 * request is sent again, as after any temporary error.
 */

/** Whether a provider's own finish reason says so. Gateways change its case, or put other words before it. */
export const isFailedCallReason = (reason: string): boolean =>
  /schema_enforcement_failed|malformed_function_call/i.test(reason)

export const failedCallMessage = "the model has failed to write a valid call or output"
