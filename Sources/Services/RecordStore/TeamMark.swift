import FHIR
package import LedgerCore
import NodeSupport
package import SearchIndex

/// Internal index entries that lead from a member of staff to the records that they may reach.
/// They may lead to more: only the access decision says who reads a record.
package enum TeamMark {
    /// What a patient is listed under, until a time.
    package enum Key {
        case participant(CareParticipant)
        case visit(isStay: Bool)

        fileprivate var text: String {
            switch self {
            case .participant(.role(let role, _)): CareParticipant.role(role).text
            case .participant(let who): (who.isNamed ? who : .anybody).text
            case .visit(let isStay): isStay ? "stay" : "visit"
            }
        }
    }

    /// Its codes are a key, a space, and then the end, the patient and a visit's Location.
    fileprivate static let listed = "cairn-team"
    /// Its code is `unbound`, or tells the author and roughly the time.
    private static let origin = "cairn-origin"
    /// Copies and records about nobody are read without treating a patient here.
    private static let unbound = "-"
    /// Some 25 days, so that a few short codes cover all that a person wrote lately.
    private static let periodMs: Int64 = 1 << 31

    /// The marks of a version that has these other entries.
    static func entries(
        of row: VersionRow, _ sidecar: Sidecar, _ entries: [SearchEntry]
    ) -> [SearchEntry] {
        guard PatientCompartment.includes(row.type) else { return [] }
        guard let patient = sidecar.patient, sidecar.origin == nil else {
            return [SearchEntry(origin, .token(system: nil, code: unbound))]
        }
        var codes: Set<String> = []
        func list(_ key: Key, _ endMs: Int64, at place: String = "") {
            codes.insert("\(key.text) \(TimeText.text(endMs))/\(patient)/\(place)")
        }
        for (who, endMs) in TreatmentMark.participants(in: entries) {
            let isMeant = who.isNamed || TreatmentMark.isForAllStaff(row.type, entries)
            list(.participant(isMeant ? who : .person("\(sidecar.author)")), endMs)
        }
        if let visit = row.type == "Encounter" ? VisitTerms(row, entries) : nil,
            let lastMs = visit.lastMs
        {
            for place in visit.locations.isEmpty ? [""] : visit.locations {
                list(.visit(isStay: visit.isStay), lastMs, at: place)
            }
        }
        let written = code(sidecar.author, period: row.lastUpdatedMs / periodMs)
        return [SearchEntry(origin, .token(system: nil, code: written))]
            + codes.sorted().map { SearchEntry(listed, .token(system: nil, code: $0)) }
    }

    private static func code(_ author: Identifier, period: Int64) -> String {
        code(author) + "\(period)"
    }

    private static func code(_ author: Identifier) -> String { "\(author.description.prefix(8))" }

    /// Matches copies, and records that are about no patient.
    package static var isUnbound: IndexClause {
        .token(parameter: origin, anyOf: [.noSystem(code: unbound)])
    }

    /// Matches at least the local records whose current version a person wrote.
    package static func isWritten(by person: Identifier) -> IndexClause {
        .token(parameter: origin, anyOf: [.prefix(code(person))])
    }

    /// Matches at least the local records whose current version a person wrote since a time.
    package static func isWritten(by person: Identifier, sinceMs: Int64, nowMs: Int64)
        -> IndexClause
    {
        // One period more, in case the clock was set back.
        let periods = max(0, sinceMs) / periodMs...nowMs / periodMs + 1
        return .token(
            parameter: origin, anyOf: periods.map { .noSystem(code: code(person, period: $0)) })
    }
}

extension RecordIndex {
    /// The patients who are listed under a key until a time or later, each with the id of her
    /// visit's Location, if any. It stops once they are more than `limit`.
    package func patients(
        under key: TeamMark.Key, fromMs ms: Int64, atMost limit: Int = .max
    ) throws -> [(subject: Identifier, place: String?)] {
        let types: [String] =
            if case .visit = key { ["Encounter"] } else { CareParticipant.places.keys.sorted() }
        let name = key.text
        let low = "\(name) \(TimeText.text(ms))"
        // "!" follows the space in ASCII.
        let high = "\(name)!"
        var listed: [(subject: Identifier, place: String?)] = []
        var subjects: Set<Identifier> = []
        func note(_ code: [UInt8], _: Int64) -> Bool {
            let parts = code.dropFirst(name.utf8.count)
                .split(separator: UInt8(ascii: "/"), maxSplits: 2)
                .map { String(decoding: $0, as: UTF8.self) }
            guard parts.count > 1, let subject = Identifier(hex: parts[1]) else { return true }
            listed.append((subject, parts.dropFirst(2).first))
            subjects.insert(subject)
            return subjects.count <= limit
        }
        try ask {
            try $0.forEachCode(from: low, below: high, of: TeamMark.listed, types: types, note)
        }
        return listed
    }
}
