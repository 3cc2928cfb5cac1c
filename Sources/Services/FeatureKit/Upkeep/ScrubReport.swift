import Vault

/// The progress and findings of scrubs, and which backends are being drained.
package struct ScrubReport: Sendable {
    /// One scrub of all fragments.
    package struct Round: Sendable {
        /// Milliseconds since 1970.
        package let beganMs: UInt64
        package let endedMs: UInt64?
        /// Whether it was requested; scheduled scrubs are spread over days.
        package let isAsked: Bool
        package let percent: Int
        /// Whether every fragment is intact and correctly placed.
        package let isWhole: Bool
        /// Fragment counts: `fragments` checked, of these `missing`, `rotten`, `misplaced`, then
        /// `mended`, and `unseen`.
        package let counts: [(name: String, count: Int)]
        /// The first findings.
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

    /// A finding, or the end of a scrub.
    package enum Event: Sendable {
        case found(Finding)
        case ended(Round)

        init(_ event: ScrubEvent) {
            switch event {
            case .found(let finding): self = .found(Finding(finding))
            case .ended(let round): self = .ended(Round(round))
            }
        }
    }

    package let current: Round?
    /// The last completed scrub.
    package let last: Round?
    /// The backends being drained, the progress, and the number of fragments moved.
    package let draining: (providers: [String], percent: Int, moved: Int)?
    /// Backends that are fully drained.
    package let drained: [String]
    /// Why the scrub is stalled.
    package let problem: String?
    /// Why `providers.json` was rejected; the previous configuration still applies.
    package let fileProblem: String?
    /// How often that file was reloaded since the start.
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
