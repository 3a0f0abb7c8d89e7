import { createRoot } from "react-dom/client"
import { Treasurer } from "./Treasurer"

createRoot(document.getElementById("root")!).render(<Treasurer />)
