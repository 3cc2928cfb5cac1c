package import CairnKit
import StudiesContract

/// A member's patients who take part in a study, at one moment.
package struct Participants: Sendable {
    package let study: Study
    /// As `IndexRow.subject` has them.
    package var subjects: Set<Identifier> { selection.subjects }
    /// Changes exactly when the set does. It must not leave the member, for it would tell when a
    /// patient joined or left.
    package var version: Digest { selection.version }
    let selection: Selection
    /// Records whose erasure was requested.
    let withheld: Set<Identifier>

    /// Whether the study may use a record.
    package func admits(_ data: AccessedData) -> Bool { subject(of: data) != nil }

    /// The participant whom a record is about; `nil` if the study may not use it. A merged
    /// duplicate's records are the survivor's, apart from its Patient.
    package func subject(of data: AccessedData) -> Identifier? {
        guard let filed = data.subject, data.share == nil, study.covers(type: data.type),
            data.sensitivity.isEmpty || data.sensitivity.isPermitted(by: study.classes),
            withheld.isEmpty || !withheld.contains(data.record)
        else { return nil }
        if selection.subjects.contains(filed) { return filed }
        return data.type == "Patient" ? nil : selection.survivors[filed]
    }

    /// The participant into whom a duplicate Patient was merged; `nil` for any other record.
    package func survivor(of data: AccessedData) -> Identifier? {
        guard data.type == "Patient", data.share == nil, !withheld.contains(data.record),
            data.sensitivity.isPermitted(by: study.classes)
        else { return nil }
        return data.subject.flatMap { selection.survivors[$0] }
    }

    /// The patients, and how the log of uses names them.
    struct Selection: Sendable {
        let subjects: Set<Identifier>
        /// By the subject of a merged duplicate.
        let survivors: [Identifier: Identifier]
        /// Sorted.
        let marks: [UInt64]
        let version: Digest

        /// - Parameter tokens: each Patient's token for the study, a duplicate's too.
        init(
            _ tokens: [(subject: Identifier, token: Identifier)],
            survivors: [Identifier: Identifier] = [:]
        ) {
            subjects = Set(tokens.lazy.map(\.subject)).subtracting(survivors.keys)
            self.survivors = survivors
            marks = tokens.map { ResearchToken.mark($0.token) }.sorted()
            version = .sha256(marks.withUnsafeBytes { [UInt8]($0) })
        }
    }
}

/// The token that represents a patient on the ledger.
///
/// A subject is 128 random bits that never leave the patient's member, so nobody else can tell
/// whose a token is, which study it is about, or that two tokens belong together.
enum ResearchToken {
    private static let choicePrefix = Array("cairn/v1/study-choice\0".utf8)
    private static let enrolmentPrefix = Array("cairn/v1/study-enrolment\0".utf8)

    /// Of a choice about one study, or with `nil` about all research.
    static func choice(_ subject: Identifier, _ study: Identifier?) throws -> Identifier {
        try token(choicePrefix, subject, study?.bytes ?? [])
    }

    /// Of an enrolment. The patient's signature thereby covers the protocol's digest.
    static func enrolment(_ subject: Identifier, _ study: Study) throws -> Identifier {
        try token(enrolmentPrefix, subject, study.id.bytes + study.entry.terms.protocolDigest)
    }

    /// A token's first eight bytes.
    static func mark(_ token: Identifier) -> UInt64 {
        token.bytes.withUnsafeBytes { UInt64(bigEndian: $0.loadUnaligned(as: UInt64.self)) }
    }

    private static func token(_ prefix: [UInt8], _ subject: Identifier, _ scope: [UInt8]) throws
        -> Identifier
    {
        let digest = Digest.sha256(prefix + subject.bytes + scope)
        return try Identifier(field: digest.bytes.prefix(Identifier.size), of: "token")
    }
}

/// A patient's answer, as the ledger has it.
struct PatientAnswer: Hashable, Sendable {
    let isIn: Bool
    /// By staff, from a paper form.
    let isRecorded: Bool

    init(_ entry: WireResearchChoiceState) {
        isIn = entry.answer == .yes
        isRecorded = entry.isRecorded
    }

    /// Whether a patient's answers opt them in; `nil` where the network's policy decides.
    ///
    /// The answer about one study wins, except that a paper form cannot opt in a patient who signed
    /// a refusal of all research.
    static func resolve(general: PatientAnswer?, specific: PatientAnswer?) -> Bool? {
        guard let specific else { return general?.isIn }
        let hasRefused = general.map { !$0.isIn && !$0.isRecorded } ?? false
        return specific.isIn && !(specific.isRecorded && hasRefused)
    }
}
