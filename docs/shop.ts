// A stand-in for the services behind the manual's recipes: a bank, a mail server and a hotel. Save it beside them.
/* oxlint-disable typescript/require-await -- real services are asynchronous */

/** A payment, a mail or a booking that was carried out. */
interface Entry {
  readonly order: string
  readonly key?: string | undefined
}

export class Shop {
  readonly payments: Array<Entry> = []
  readonly mails: Array<Entry> = []
  rooms: Array<Entry> = []
  private readonly cancelled = new Set<string | undefined>()

  /** A repeated idempotency key returns the first receipt. The card "expired" is declined with status 402. */
  async pay({ card, order }: { order: string; card?: string }, key?: string): Promise<string> {
    if (card === "expired") throw Object.assign(new Error("The card was declined"), { status: 402 })
    const isRepeat = key !== undefined && this.payments.some((payment) => payment.key === key)
    if (!isRepeat) this.payments.push({ order, key })
    return `receipt for ${order}`
  }

  async findReceipt(key: string): Promise<string | undefined> {
    const payment = this.payments.find((payment) => payment.key === key)
    return payment && `receipt for ${payment.order}`
  }

  /** The mail server accepts no idempotency key, so every request sends a mail. */
  async mail({ order }: { order: string }): Promise<string> {
    this.mails.push({ order })
    return "sent"
  }

  /** `key` is the reference by which the room can be cancelled. A repeat books a second room. */
  async book({ order }: { order: string }, key: string): Promise<string> {
    if (this.cancelled.has(key)) throw Object.assign(new Error("The booking was cancelled"), { status: 410 })
    this.rooms.push({ order, key })
    return "booked"
  }

  /** Also rejects a booking that arrives later with this key. */
  async cancel(key: string): Promise<void> {
    this.cancelled.add(key)
    this.rooms = this.rooms.filter((room) => room.key !== key)
  }
}

export const shop: Shop = new Shop()

/** In your application: page somebody, or open a ticket. */
export const alertOperator = ({ id }: { readonly id: string }): void => console.error(`Check the inbox entry ${id}`)
