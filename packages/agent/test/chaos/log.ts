import { PostgresLog, SqliteLog } from "@toolscope/durable"

export const logAt = (place: string) => (place.startsWith("postgres") ? PostgresLog.make(place) : SqliteLog.make(place))
