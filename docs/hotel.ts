// A stand-in for the hotel's API in the tutorial. It keeps its books in hotel.json, and misbehaves on request.
import { once } from "node:events"
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"

/** Bookings and payments, by idempotency key. */
export const books = (): Record<"bookings" | "payments", Record<string, string | undefined>> =>
  existsSync("hotel.json") ? JSON.parse(readFileSync("hotel.json", "utf8")) : { bookings: {}, payments: {} }
export const reset = () => rmSync("hotel.json", { force: true })

const server = createServer(({ headers, method, url = "" }, response) => {
  const [, route, name = ""] = url.split("/")
  const key = String(headers["idempotency-key"] ?? Math.random())
  const { bookings, payments } = books()
  const reply = (body: unknown, status = 200) => void response.writeHead(status).end(JSON.stringify(body))
  const record = (line: string) => {
    writeFileSync("hotel.json", JSON.stringify({ bookings, payments }))
    console.log(`[hotel] ${line}`)
  }

  if (route === "rooms") return reply([{ hotel: "Plaza", euros: 80 }])
  if (route === "sites" && name === "direct") return reply("80 euros")
  if (route === "sites" && name === "broker") return void setTimeout(reply, 300, "85 euros")
  if (route === "sites") return // the other sites hang
  if (route === "bookings" && method === "DELETE") {
    const booking = bookings[name]
    delete bookings[name]
    if (booking !== undefined) record(`cancelled ${booking}`)
    return reply("cancelled")
  }
  if (route === "bookings") {
    if (name !== "Plaza") return reply("no room is free", 422)
    if (!(key in bookings)) record(`booked ${(bookings[key] = `B${Object.keys(bookings).length + 1}`)}`)
    return reply({ booking: bookings[key] })
  }
  if (!(key in payments)) {
    if (process.argv.includes("--decline")) return reply("card_declined", 402)
    record(`took the payment for ${(payments[key] = name)}`)
    if (process.argv.includes("--lose-response")) return void response.destroy()
    if (process.argv.includes("--crash")) process.exit(1)
  }
  reply("paid")
})
server.unref().on("connection", (socket) => socket.unref())
await once(server.listen(0, "127.0.0.1"), "listening")
export const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
