import type { Policy } from "../../../../Questions.ts"
import type { Answering } from "./answering.ts"
import { Board } from "./board.ts"

/** Where the questions of one run go, and who answers them in this process. */
export class RunQuestions {
  readonly policy: Policy | undefined
  /** Present if the application answers questions with a callback. */
  callbackRunner: Answering | undefined
  /** How many readers stream the questions of the run's handle. */
  readers = 0
  private readonly hasHandle: boolean
  /** A run outside any session or handler makes a board when it first needs one. Most never do. */
  private readonly ownsBoard: boolean
  private boardIfMade: Board | undefined
  private isOwnBoardEnded = false

  constructor(policy: Policy | undefined, hasHandle: boolean, inheritedBoard: Board | undefined) {
    this.policy = policy
    this.hasHandle = hasHandle
    this.ownsBoard = inheritedBoard === undefined
    this.boardIfMade = inheritedBoard
  }

  get board(): Board {
    this.boardIfMade ??= new Board()
    if (this.isOwnBoardEnded) this.boardIfMade.end()
    return this.boardIfMade
  }

  /** Whether any run that shares the board has asked a question. */
  get wereAsked(): boolean {
    return this.boardIfMade?.isEmpty === false
  }

  /** Whether a question can reach anybody without a log. */
  get canReachAnybody(): boolean {
    return this.policy === undefined ? this.hasHandle : this.policy.reachesNobody !== true
  }

  get whenOnlyQuestionsRemain(): Policy["whenOnlyQuestionsRemain"] {
    return this.policy?.whenOnlyQuestionsRemain ?? (this.hasHandle ? "wait" : "suspend")
  }

  /** Whether somebody will answer in this process, so that the run should wait and not suspend. */
  get waitsForAnswers(): boolean {
    return this.whenOnlyQuestionsRemain === "wait" || this.callbackRunner?.isAnybodyAsked === true
  }

  /** Whether somebody waits for questions on the run's handle. */
  get haveReader(): boolean {
    return this.readers > 0 && this.waitsForAnswers
  }

  /** Ends the board, unless the run shares it with its session or its caller. */
  endUnlessShared(): void {
    this.isOwnBoardEnded = this.ownsBoard
    if (this.ownsBoard) this.boardIfMade?.end()
  }
}
