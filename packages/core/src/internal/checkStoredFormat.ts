/**
 * Makes the compiler compare each live type that reaches a log with its frozen type in `log/stored`. Nothing imports this file.
 *
 * If a line here fails, a stored name has changed, and the error names it. Do not rename the frozen type to match:
 * the logs of users still have the old name. `docs/contributing/replay.md` says how to add a name.
 */
import type * as CallError from "../CallError.ts"
import type * as SessionError from "../SessionError.ts"
import type { Fault } from "../Format.ts"
import type { Mail } from "../Log.ts"
import type { PlanError } from "../PlanError.ts"
import type { clientMarkKeys } from "./data/clients/clientShapes.ts"
import type { Note as NestedJobNote } from "./engine/job/state/notes.ts"
import type { PartResult } from "./job/replay/storedInputs.ts"
import type { WorkRow } from "./log/chats/workRows.ts"
import type { End as ClaimEnd, Entry as ClaimEntry } from "./log/duplicates/claimRecords.ts"
import type { WriteRow } from "./log/duplicates/writeIndex.ts"
import type { StoredInput, RunEvents, SavedCommitValue, SavedEnd, SavedOpening, Tick } from "./log/encode.ts"
import type { SavedError } from "./log/errors.ts"
import type { Row as InboxRow } from "./log/inbox/inboxIndex.ts"
import type { RecordValues as Records } from "./log/inbox/records.ts"
import type { Message } from "./log/mailbox.ts"
import type { QuotaRow } from "./log/quotaRows.ts"
import type { ParentRecord } from "./job/signals/parents.ts"
import type { SignalRecord, TakenSignal } from "./log/signalMail.ts"
import type { StopRequest } from "./log/stopMail.ts"
import type * as Ends from "./log/stored/ends.ts"
import type * as Events from "./log/stored/events.ts"
import type * as Mails from "./log/stored/mail.ts"
import type * as Openings from "./log/stored/openings.ts"
import type * as Rows from "./log/stored/rows.ts"
import type { Differences, Unchanged } from "./log/stored/shape.ts"
import type * as Ticks from "./log/stored/ticks.ts"
import type { KnownEffect } from "./run/effects.ts"
import type { CommitFailure, EffectFact, Event, Note } from "./run/event.ts"
import type { StoredDelivery } from "./session/overlap.ts"

/** Gives other types to some fields of each member. It adds no field, so a renamed one still differs from its frozen type. */
type Replace<T, Fields> = T extends unknown ? { [K in keyof T]: K extends keyof Fields ? Fields[K] : T[K] } : never

/** `encodeEffect` copies the whole object, so the log also gets the fields that a run has added to an effect. */
type EncodedEffect = EffectFact & Partial<KnownEffect> & Pick<SavedCommitValue, "types">

/** `encodeEvent` converts these fields. */
interface EncodedFields {
  readonly end: SavedEnd
  readonly failure: Replace<CommitFailure, { error: SavedError }>
  readonly effect: EncodedEffect
  readonly effects: ReadonlyArray<EncodedEffect>
  readonly inside: ReadonlyArray<EncodedEffect>
}

/** `encodeEvent` also marks a value that it cannot store. */
type EncodedEvent<E = Event | Note> = E extends { readonly type: "effect" }
  ? Replace<E, EncodedFields> & SavedCommitValue
  : Replace<E, EncodedFields>

/** `encodeOpening` stores the approvals beside the settings. */
type EncodedOpening = Replace<SavedOpening, { settings: Omit<SavedOpening["settings"], "approvals"> }>

/** The fields of a class, without its `message`, which is a getter. */
type FieldsOf<Name extends keyof typeof SessionError> = (typeof SessionError)[Name] extends new (
  fields: infer Fields
) => { readonly _tag: infer Tag }
  ? Fields & { readonly _tag: Tag }
  : never

type EncodedRefusal =
  | Replace<Pick<PlanError, "_tag" | "faults">, { faults: ReadonlyArray<Fault> }>
  | FieldsOf<"Busy">
  | FieldsOf<"Stopping">
  | FieldsOf<"Superseded">
  | FieldsOf<"NotDrained">
  | FieldsOf<"BudgetExceeded">
  | FieldsOf<"LoopDetected">

interface InputValues {
  readonly messages: ReadonlyArray<Message>
  readonly refusal: EncodedRefusal
  readonly part: PartResult | StoredDelivery
  readonly patch: true
  readonly signal: TakenSignal
}

type EncodedInput<Kind = StoredInput["kind"]> = Kind extends keyof InputValues
  ? Replace<StoredInput, { kind: Kind; value: InputValues[Kind] }>
  : Replace<StoredInput, { kind: Kind }>

/** Events and openings have their own lines below. */
type EncodedPart = Replace<RunEvents, { events: ReadonlyArray<Events.Event>; opened: Openings.Opening }>

/** `withFormatStamps` adds the format. */
type EncodedTick = Replace<
  Tick,
  {
    parts: ReadonlyArray<EncodedPart>
    input: EncodedInput
    givenUp: NonNullable<Tick["givenUp"]> & Pick<Rows.InboxEntry, "isBeforeFinal">
  }
> & { readonly format?: number }

type EncodedClaimRecord = (ClaimEntry | ClaimEnd) & { readonly version: number }

/** `saveError` copies the own fields of a reason, which leaves out its getter and its method. */
type EncodedReason<Reason = CallError.Reason> = Reason extends unknown ? Omit<Reason, "message" | "pipe"> : never

export type Checks = [
  Unchanged<Differences<"Tick", EncodedTick, Ticks.Tick>>,
  Unchanged<Differences<"Event", EncodedEvent, Events.Event>>,
  Unchanged<Differences<"Opening", EncodedOpening, Openings.Opening>>,
  Unchanged<Differences<"CallErrorReason", EncodedReason, Ends.CallErrorReason>>,
  Unchanged<Differences<"ClientMark", (typeof clientMarkKeys)[keyof typeof clientMarkKeys], Ends.ClientMark>>,
  Unchanged<Differences<"NestedJobNote", NestedJobNote, Ticks.NestedJobNote>>,
  Unchanged<Differences<"Mail", Mail, Mails.Mail>>,
  Unchanged<Differences<"StopRequest", StopRequest, Mails.StopRequest>>,
  Unchanged<Differences<"SignalRecord", SignalRecord, Mails.SignalRecord>>,
  Unchanged<Differences<"ParentRecord", ParentRecord, Mails.ParentRecord>>,
  Unchanged<Differences<"ClaimRecord", EncodedClaimRecord, Mails.ClaimRecord>>,
  Unchanged<Differences<"Records", Records, Mails.Records>>,
  Unchanged<Differences<"InboxEntry", InboxRow["entry"], Rows.InboxEntry>>,
  Unchanged<Differences<"InboxState", InboxRow["state"], Rows.InboxState>>,
  Unchanged<Differences<"WriteRow", WriteRow, Rows.WriteRow>>,
  Unchanged<Differences<"WorkRow", WorkRow, Rows.WorkRow>>,
  // the store computes `age` as it reads a row
  Unchanged<Differences<"QuotaRow", Omit<QuotaRow, "age">, Rows.QuotaRow>>
]
