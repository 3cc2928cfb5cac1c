/// A problem found by a scrub. Names locations, never content or keys.
package struct ScrubFinding: Hashable, Sendable, Codable {
    /// What was wrong.
    package enum Kind: String, Hashable, Sendable, Codable {
        /// It was not where it should be.
        case missing
        /// Its bytes did not match its digest.
        case rotten
        /// It was where it should not be: at another backend, at one that is not in use any more,
        /// or outside of the residency policy.
        case misplaced
    }

    package let kind: Kind
    /// Where the catalogue placed the fragment.
    package let provider: String
    /// The fragment's name.
    package let fragment: String
    /// Whether the fragment is now intact and in the right place.
    package let isMended: Bool
}

/// What a scrub has looked at and done, in fragments.
package struct ScrubTally: Hashable, Sendable, Codable {
    package var fragments = 0
    package var missing = 0
    package var rotten = 0
    package var misplaced = 0
    /// How many of the missing, rotten and misplaced fragments were repaired.
    package var mended = 0
    /// Fragments on unavailable backends, plus one for each pack that could not be checked.
    package var unseen = 0

    package init() {}

    /// Fragments that were not as they should be.
    package var found: Int { missing + rotten + misplaced }

    /// Whether every catalogued fragment was checked and is now intact and in the right place.
    package var isWhole: Bool { unseen == 0 && mended == found }

    mutating func add(_ other: ScrubTally) {
        fragments += other.fragments
        missing += other.missing
        rotten += other.rotten
        misplaced += other.misplaced
        mended += other.mended
        unseen += other.unseen
    }

    mutating func add(_ finding: ScrubFinding) {
        switch finding.kind {
        case .missing: missing += 1
        case .rotten: rotten += 1
        case .misplaced: misplaced += 1
        }
        if finding.isMended { mended += 1 }
    }
}

/// The result of scrubbing packs.
struct ScrubOutcome: Sendable {
    /// A copy that is not needed any more, since the fragment lies where it should.
    struct Leftover: Sendable {
        let provider: any StorageBackend
        let name: String
    }

    var tally = ScrubTally()
    var findings: [ScrubFinding] = []
    /// Fragments that left a drained backend, and those that could not.
    var moved = 0
    var stuck = 0
    var leftovers: [Leftover] = []
    /// Read and written.
    var bytes = 0
    /// Why a pack could not be looked at to the end.
    var problem: String?

    mutating func add(_ finding: ScrubFinding) {
        findings.append(finding)
        tally.add(finding)
    }

    /// Only the repaired findings, and the leftovers to delete.
    var mended: ScrubOutcome {
        var outcome = ScrubOutcome()
        for finding in findings where finding.isMended { outcome.add(finding) }
        outcome.leftovers = leftovers
        return outcome
    }

    mutating func add(_ other: ScrubOutcome) {
        tally.add(other.tally)
        findings += other.findings
        moved += other.moved
        stuck += other.stuck
        leftovers += other.leftovers
        bytes += other.bytes
        problem = other.problem ?? problem
    }
}
