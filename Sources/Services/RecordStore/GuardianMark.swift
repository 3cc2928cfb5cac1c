package import Contracts
package import FHIR
package import LedgerCore
import SearchIndex

/// A guardianship as a RelatedPerson states it: legal basis, period and scope. One without a legal
/// basis or an end, or with an invalid scope, does not count.
package struct Guardianship: Hashable, Sendable {
    /// The relationship, as the record has it.
    package let legal: String
    package let fromMs: Int64
    package fileprivate(set) var untilMs: Int64
    let scope: GuardianScope

    /// Codes of HL7's RoleCode by which somebody acts for another one: guardians, parents and those
    /// who have a power of attorney, also for health care alone.
    private static let legals: Set<String> = [
        "guard", "prn", "mth", "fth", "powatt", "dpowatt", "hpowatt",
    ]

    /// The age at which a patient decides alone.
    private static let adultYears = 18

    /// Whether the guardian acts as a parent, which ends when the patient comes of age.
    package static func isParent(_ relationship: String) -> Bool {
        ["prn", "mth", "fth"].contains(relationship.lowercased())
    }

    /// The last moment before somebody comes of age, in ms since 1970. One born on 29 February
    /// does so on 1 March.
    package static func childhoodEndMs(bornMs: Int64) -> Int64? {
        let born = FHIRTime.date(bornMs)
        guard let year = Int(born.prefix(4)) else { return nil }
        let birthday =
            FHIRTime.range("\(year + adultYears)\(born.dropFirst(4))")
            ?? FHIRTime.range("\(year + adultYears)-03-01")
        return birthday.map { $0.lowMs - 1 }
    }

    package init?(_ resource: JSONView) {
        let codes = resource.codes("relationship").map { $0.lowercased() }
        let period = resource.period("period")
        guard resource["resourceType"]?.string == GuardianMark.type,
            resource["active"]?.bool != false,
            let legal = codes.first(where: Guardianship.legals.contains),
            let end = period?.endMs,
            let scope = try? GuardianScope(of: resource)
        else { return nil }
        self.legal = legal
        fromMs = period?.startMs ?? .min
        untilMs = end
        self.scope = scope
    }

    /// Whether it grants no more than another one.
    package func isWithin(_ other: Guardianship) -> Bool {
        fromMs >= other.fromMs && untilMs <= other.untilMs
            && (other.scope.decides || !scope.decides)
            && other.scope.except.bits & ~scope.except.bits == 0
    }

    /// The encoding in the index.
    fileprivate var text: String {
        let acts = scope.decides ? "all" : "read"
        return "\(fromMs)/\(untilMs)/\(legal)/\(acts)/" + scope.except.codes.joined(separator: " ")
    }

    /// Reads `text` back.
    fileprivate init?(text: Substring) {
        let parts = text.split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count == 5, let fromMs = Int64(parts[0]), let untilMs = Int64(parts[1]),
            let except = Choice<Sensitivity>(codes: parts[4].split(separator: " ").map(String.init))
        else { return nil }
        self.fromMs = fromMs
        self.untilMs = untilMs
        legal = String(parts[2])
        scope = GuardianScope(except: except, decides: parts[3] == "all")
    }
}

extension [Guardianship] {
    /// The intersection of all their scopes.
    package var scope: GuardianScope {
        let classes = Sensitivity.allCases.filter { one in
            contains { $0.scope.except.contains(one) }
        }
        return GuardianScope(except: Choice(classes), decides: allSatisfy(\.scope.decides))
    }
}

/// Internal index entries for guardians: this member's RelatedPersons that name a person on the
/// ledger. Each entry holds the person, the patient and the `Guardianship`.
package enum GuardianMark {
    fileprivate static let parameter = "cairn-guardian"
    package static let type = "RelatedPerson"

    /// Entries for a RelatedPerson with a valid guardianship.
    static func entries(
        of resource: JSONView, about patient: Identifier?
    ) -> [SearchEntry] {
        guard let patient, let guardianship = Guardianship(resource) else { return [] }
        return Set(resource.identifiers.compactMap(\.person)).sorted().map { person in
            let code = "\(person)/\(patient)/\(guardianship.text)"
            return SearchEntry(parameter, .token(system: nil, code: code))
        }
    }
}

extension RecordIndex {
    /// A person's guardianships that have not ended at a given time, by `Sidecar.patient`. Each
    /// also holds for the Patients that were merged with its own. A parent's, and one that was
    /// recorded for a child, ends when the patient comes of age.
    ///
    /// - Parameter subject: restricts the result to this patient.
    package func guardianships(
        of person: Identifier, for subject: Identifier? = nil, atMs ms: Int64
    ) throws -> [Identifier: [Guardianship]] {
        let prefix = "\(person)"
        // A prefix range: "0" follows "/" in ASCII.
        let rows = try ask {
            try $0.codes(
                from: prefix + "/", below: prefix + "0", of: GuardianMark.parameter,
                types: [GuardianMark.type])
        }
        var found: [Identifier: [Guardianship]] = [:]
        for (code, record) in rows {
            let parts = code.split(separator: "/", maxSplits: 2)
            guard parts.count == 3, let patient = Identifier(hex: String(parts[1])),
                var guardianship = Guardianship(text: parts[2])
            else { continue }
            if let endMs = try childhoodEndMs(of: patient),
                try Guardianship.isParent(guardianship.legal)
                    || (current(record: record)?.lastUpdatedMs ?? .min) <= endMs
            {
                guardianship.untilMs = min(guardianship.untilMs, endMs)
            }
            guard guardianship.untilMs >= ms else { continue }
            for ward in try [patient] + merged(with: patient) where subject ?? ward == ward {
                found[ward, default: []].append(guardianship)
            }
        }
        return found
    }

    /// The last moment before a patient comes of age; `nil` without a date of birth. Of a partial
    /// date, the first day counts.
    package func childhoodEndMs(of subject: Identifier) throws -> Int64? {
        for patient in try records(ofSubject: subject, type: "Patient") {
            for entry in try ask({ try $0.entries(patient.record) })
            where entry.parameter == "birthdate" {
                if case .date(let bornMs, _, _) = entry.value {
                    return Guardianship.childhoodEndMs(bornMs: bornMs)
                }
            }
        }
        return nil
    }

    /// Whether a RelatedPerson record names a person as guardian, for any period.
    package func isGuardian(_ person: Identifier, by record: Identifier) throws -> Bool {
        try ask {
            try $0.codes(
                from: "\(person)/", below: "\(person)0", of: GuardianMark.parameter,
                types: [GuardianMark.type])
        }.contains { $0.record == record }
    }

    /// The patients for whom a person acts at a moment, as `Sidecar.patient` names them, with the
    /// classes of their sensitive data that the person does not see.
    package func wards(
        of person: Identifier, atMs ms: Int64
    ) throws -> [Identifier: Choice<Sensitivity>] {
        try guardianships(of: person, atMs: ms).compactMapValues { all in
            let begun = all.filter { $0.fromMs <= ms }
            return begun.isEmpty ? nil : begun.scope.except
        }
    }
}
