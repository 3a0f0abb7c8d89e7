// Powertools' `makeIdempotent` on a table in PostgreSQL, with the settings that are safest for a payment.
import {
  IdempotencyConfig,
  IdempotencyItemAlreadyExistsError,
  IdempotencyItemNotFoundError,
  makeIdempotent
} from "@aws-lambda-powertools/idempotency"
import { BasePersistenceLayer, IdempotencyRecord } from "@aws-lambda-powertools/idempotency/persistence"
import { Pool } from "pg"

/** No record expires during a run, so the table needs no rule for that. */
class Table extends BasePersistenceLayer {
  constructor(pool) {
    super()
    this.pool = pool
  }
  store(sql, record) {
    return this.pool.query(sql, [record.idempotencyKey, { ...record, status: record.getStatus() }])
  }
  async _getRecord(key) {
    const { rows } = await this.pool.query("SELECT record FROM powertools WHERE key = $1", [key])
    if (rows.length === 0) throw new IdempotencyItemNotFoundError()
    return new IdempotencyRecord(rows[0].record)
  }
  async _putRecord(record) {
    const { rowCount } = await this.store("INSERT INTO powertools VALUES ($1, $2) ON CONFLICT DO NOTHING", record)
    if (rowCount === 0) throw new IdempotencyItemAlreadyExistsError("the key has a record")
  }
  async _updateRecord(record) {
    await this.store("UPDATE powertools SET record = $2 WHERE key = $1", record)
  }
  async _deleteRecord({ idempotencyKey }) {
    await this.pool.query("DELETE FROM powertools WHERE key = $1", [idempotencyKey])
  }
}

export const makePeer = async (connectionString, charge, isDecline) => {
  const persistenceStore = new Table(new Pool({ connectionString, max: 4 }))
  const config = new IdempotencyConfig({
    eventKeyJmesPath: "order",
    payloadValidationJmesPath: "cents",
    expiresAfterSeconds: 365 * 86_400
  })
  persistenceStore.configure({ config })
  // Powertools deletes its record when the function throws, so this one returns an unknown outcome as a value
  const chargeCarefully = (payment) =>
    charge(payment).catch((error) => (isDecline(error) ? Promise.reject(error) : "outcome unknown"))
  return {
    pay: makeIdempotent(charge, { persistenceStore, config }),
    payCarefully: makeIdempotent(chargeCarefully, { persistenceStore, config }),
    forget: (payment) => persistenceStore.deleteRecord(payment)
  }
}
