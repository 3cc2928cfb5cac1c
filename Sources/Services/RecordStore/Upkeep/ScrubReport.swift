import Vault

/// How far the look over all fragments is, what it found, and which providers are being emptied.
package struct ScrubReport: Sendable {
    /// One look over everything.
    package struct Round: Sendable {
        /// Milliseconds since 1970.
        package let beganMs: UInt64
        package let endedMs: UInt64?
        /// Somebody asked for it; others are spread over days.
        package let isAsked: Bool
        package let percent: Int
        /// Whether everything lies good where it should.
        package let isWhole: Bool
        /// Fragments, by what is said of them: `fragments` that were looked at, of these `missing`,
        /// `rotten`, `misplaced`, then `mended`, and `unseen`.
        package let counts: [(name: String, count: Int)]
        /// The first of what was found.
        package let findings: [Finding]

        init(_ round: ScrubState.Round) {
            beganMs = round.beganMs
            endedMs = round.endedMs
            isAsked = round.isAsked
            percent = Int(round.progress * 100)
            isWhole = round.tally.isWhole
            let tally = round.tally
            counts = [
                ("fragments", tally.fragments), ("missing", tally.missing),
                ("rotten", tally.rotten), ("misplaced", tally.misplaced),
                ("mended", tally.mended), ("unseen", tally.unseen),
            ]
            findings = round.findings.map(Finding.init)
        }
    }

    /// A fragment that was not as it should be.
    package struct Finding: Sendable {
        /// `missing`, `rotten` or `misplaced`.
        package let kind: String
        package let provider: String
        package let fragment: String
        package let isMended: Bool

        init(_ finding: ScrubFinding) {
            kind = finding.kind.rawValue
            provider = finding.provider
            fragment = finding.fragment
            isMended = finding.isMended
        }
    }

    package let current: Round?
    /// The newest that has ended.
    package let last: Round?
    /// Providers that fragments are leaving, how far that is, and how many have left.
    package let draining: (providers: [String], percent: Int, moved: Int)?
    /// Providers that nothing is left at.
    package let drained: [String]
    /// Why it does not get on.
    package let problem: String?
    /// Why `providers.json` cannot be taken in: what it said before holds.
    package let fileProblem: String?
    /// How often it was taken in since the start.
    package let fileChanges: Int

    init(_ state: ScrubState, problem: String?, fileProblem: String?, fileChanges: Int) {
        current = state.round.map(Round.init)
        last = state.last.map(Round.init)
        draining = state.drain.map { ($0.providers, Int($0.progress * 100), $0.moved) }
        drained = state.drained
        self.problem = problem
        self.fileProblem = fileProblem
        self.fileChanges = fileChanges
    }
}
