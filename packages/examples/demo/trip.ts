const { flight, price } = await Promise.any([tools.quickFares({ to: "Lisbon" }), tools.slowFares({ to: "Lisbon" })])
console.log("first offer:", flight, price)

const hotels = ["Astoria", "Bellevue"]
const booked = await Promise.any(hotels.map((hotel) => atomic(async () => {
  await tools.holdRoom({ hotel })
  return tools.confirmRoom({ hotel })
})))
return { flight, booked }
