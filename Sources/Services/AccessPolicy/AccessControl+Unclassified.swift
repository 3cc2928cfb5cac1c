import AccessAudit
import Contracts
package import FHIR
import FHIRSearch
import LedgerCore
import NodeSupport
package import RecordStore
import SearchIndex

/// A service that knows medicines by their names.
package protocol MedicineClassifier: Sendable {
    /// Whether taking a medicine reveals a sensitive condition that its classes do not name; `nil`
    /// unless every word of the name is known.
    func isSensitive(medicine name: String) throws -> Bool?
}

/// A service that knows diagnoses by their names.
package protocol DiagnosisNamer: Sendable {
    /// The CodeableConcept that has exactly this name; `nil` if none has.
    ///
    /// - Parameters:
    ///   - system: the system of the code beside the name; empty if there is none.
    ///   - code: that code, whose official names count too.
    func concept(named name: String, system: String, code: String) throws -> JSONObject?
}

/// Decides what is known to be ordinary, for shares and for limited guardians alike.
extension AccessControl {
    /// The parts of a version for which neither the member's rules nor its formulary and
    /// terminologies vouch.
    package func unclassified(in stored: StoredVersion) throws -> [Unclassified] {
        guard stored.sidecar.form == .fhirJSON else { return [] }
        return try Unclassified.parts(of: stored.parsed()).filter {
            try !isCovered($0, by: stored.sidecar.sensitivity)
        }
    }

    /// Whether a record has such a part, by the index.
    package func isUnclassified(_ data: AccessedData) throws -> Bool {
        let entries = try data.entries ?? records.index.ask { try $0.entries(data.record) }
        return try !UnclassifiedMark.parts(in: entries).allSatisfy {
            try isCovered($0, by: data.sensitivity)
        }
    }

    /// The same for a guardian who must not see one unless they wrote it, also while the index
    /// lacks its marks.
    func isUnclassified(_ data: AccessedData, for guardian: Identifier?) throws -> Bool {
        let isEssential = ["AllergyIntolerance", "Patient"].contains(data.type)
        guard try hasMarks ? isUnclassified(data) : !isEssential else { return false }
        guard let guardian else { return true }
        let entries = try data.entries ?? records.index.ask { try $0.entries(data.record) }
        return !RoleMark.isWritten(by: guardian, entries)
    }

    /// Whether the formulary knows a medicine to be sensitive; `nil` if it does not know it.
    private func isSensitive(medicine name: String) throws -> Bool? {
        try services.all((any MedicineClassifier).self).first?.isSensitive(medicine: name)
    }

    private var hasMarks: Bool { get throws { try records.index.ask { try $0.isCurrent } } }

    /// Whether a part is known to say no more than its record's label does.
    private func isCovered(_ part: Unclassified, by label: Choice<Sensitivity>) throws -> Bool {
        let rules = records.sensitivity
        func isLabelled(_ classes: Set<String>) -> Bool { classes.isSubset(of: label.codes) }
        func isNamedByLabel(_ text: String) -> Bool {
            let classes = rules.classes(ofText: text)
            return !classes.isEmpty && isLabelled(classes)
        }
        switch part {
        case .text, .file: return false
        case .term(let text, let system, let code):
            if rules.isOrdinary(text, system: system, code: code) || isNamedByLabel(text) {
                return true
            }
            let namer = services.all((any DiagnosisNamer).self).first
            guard let concept = try namer?.concept(named: text, system: system, code: code) else {
                return false
            }
            return isLabelled(SensitivityLabel(of: try concept.parsed(), by: rules).codes)
        case .medicine(let name, let isCoded):
            if rules.isOrdinary(name) { return true }
            // A record from before the formulary knew the medicine lacks its label.
            guard isLabelled(rules.classesOfMedicine(name)) else { return false }
            if isNamedByLabel(name) || isCoded && !label.isEmpty { return true }
            return try isSensitive(medicine: name).map { !$0 } ?? isCoded
        case .medication(let id):
            guard try hasMarks, let found = try records.index.found(type: "Medication", fhirID: id),
                !found.row.deleted
            else { return false }
            let entries = try records.index.ask { try $0.entries(found.row.record) }
            return try UnclassifiedMark.parts(in: entries).allSatisfy { part in
                if case .medication = part { false } else { try isCovered(part, by: label) }
            }
        }
    }
}

extension Unclassified {
    /// The plain text in a document's own attachments, where the console keeps a note.
    package static func bodies(of resource: JSONView) -> [Unclassified] {
        resource.items("content").compactMap { content in
            guard let attachment = content["attachment"],
                attachment["contentType"]?.string?.hasPrefix("text/") == true,
                let bytes = attachment["data"]?.string.flatMap({ Base64.decode($0) })
            else { return nil }
            return .text(String(decoding: bytes, as: UTF8.self))
        }
    }
}

extension RecordReader {
    /// A record as it counts for the caller. For a guardian from whom classes are hidden, what
    /// somebody else wrote and nothing has classified may be of those classes.
    func screened(_ data: AccessedData) throws -> AccessedData {
        guard let classes = data.subject.flatMap({ request.unseen[$0] }),
            try access.isUnclassified(data, for: caller.person)
        else { return data }
        var data = data
        data.sensitivity.bits |= classes.bits
        return data
    }
}
