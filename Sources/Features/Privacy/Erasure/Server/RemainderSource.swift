package import CairnKit

/// A service that may still keep something after an erasure, its own member's or another's.
///
/// The custodian's node asks every member, and shows the answers to its privacy officer and to the
/// patient. So an answer must reveal nothing that the custodian may not know.
package protocol RemainderSource: Sendable {
    /// What this member keeps because of the erased records, at this moment.
    func remainders(after erased: ErasedSet) async throws -> [Remainder]
    /// Describes what an intent erases, such as "2 dispenses", if it is a follow-up that this
    /// feature's contract began for any member because of the erased records; otherwise `nil`.
    func followUp(by intent: Intent, to erased: ErasedSet) throws -> String?
}

extension RemainderSource {
    package func followUp(by intent: Intent, to erased: ErasedSet) throws -> String? { nil }
}

/// An erasure together with its follow-ups: the erasures that nodes began because of it.
package struct ErasedSet: Sendable {
    package private(set) var erasures: [Digest: WireErasureState] = [:]
    /// The records of all of them.
    package private(set) var records: Set<Identifier> = []
    /// The erased patients, as `Sidecar.patient` had them at this member.
    package let subjects: Set<Identifier>

    init(subjects: Set<Identifier>) { self.subjects = subjects }

    mutating func insert(_ erasure: WireErasureState, _ id: Digest) {
        erasures[id] = erasure
        records.formUnion(erasure.records.compactMap { Identifier($0) })
    }
}

/// Something that a member keeps after an erasure, in words for a privacy officer and a patient.
package struct Remainder: Codable, Hashable, Sendable {
    /// Such as "2 dispenses". It has counts and ids, and no content of a record.
    let what: String
    let reason: String
    /// Whether it goes in a moment, without anybody's doing.
    let isPending: Bool

    package init(_ what: String, because reason: String) {
        self.what = what
        self.reason = reason
        isPending = false
    }

    /// A remainder that a node erases by itself.
    ///
    /// - Parameter isHeld: whether a legal hold or an undecided erasure request delays that.
    package init(_ what: String, isHeld: Bool) {
        self.what = what
        isPending = !isHeld
        reason =
            isHeld
            ? "a legal hold or an undecided erasure request there delays the erasure"
            : "the erasure is still under way"
    }
}

extension WireErasureState {
    /// Whether it has the reason that contracts give to an erasure which follows from another.
    var isFollowUp: Bool { reason == "source-erased" }
    /// Whether its records are being destroyed, or are gone.
    var isApproved: Bool { [.approved, .done].contains(standing) }
}
