/** A runner keeps the input and the result of a `Program` in a mailbox beside its session, which the job itself never reads. */
export const programMailboxSuffix = "#toolscope-program"

export const programMailboxOf = (session: string): string => session + programMailboxSuffix

/** Begins the stored name of the service that works on the inbox entries of a `Program`. */
export const programServicePrefix = "program "
