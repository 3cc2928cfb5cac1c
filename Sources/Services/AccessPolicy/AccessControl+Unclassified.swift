import AccessAudit
import Contracts
package import FHIR
import FHIRSearch
import Identity
import LedgerCore
import LedgerRuntime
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

    /// A code's name in the imported terminology; `nil` if that lacks the code.
    func name(ofCode code: String, system: String) throws -> String?
}

/// Decides what is known to be ordinary, for shares and for limited guardians alike.
extension AccessControl {
    /// Types that are never kept back: nobody can treat a patient safely without them.
    package static let essentialTypes: Set<String> = ["AllergyIntolerance", "Patient"]

    /// The parts of a version for which neither the member's rules nor its formulary and
    /// terminologies vouch. People's ids are not among them.
    package func unclassified(in stored: StoredVersion) throws -> [Unclassified.Finding] {
        guard stored.sidecar.form == .fhirJSON else { return [] }
        return try Unclassified.findings(in: stored.parsed()).filter {
            try !isCovered($0.part, by: stored.sidecar.sensitivity)
        }
    }

    /// The ledger ids of patients and guardians in a version, by which another member could tell
    /// what they have signed.
    package func accounts(in stored: StoredVersion) throws -> [Unclassified.Finding] {
        guard stored.sidecar.form == .fhirJSON else { return [] }
        return try Unclassified.findings(in: stored.parsed()).filter {
            guard case .person(let text) = $0.part else { return false }
            guard let id = Identifier(hex: text) else { return true }
            let roles = try PeopleDirectory(state: state).person(id)?.knownRoles ?? []
            return !roles.isEmpty && roles.isSubset(of: [.patient, .guardian])
        }
    }

    /// Whether a record has an unclassified part that is more than incidental, by the index.
    ///
    /// - Parameter inTopic: whether only those count that an excerpt cannot leave out.
    package func isUnclassified(_ data: AccessedData, inTopic: Bool = false) throws -> Bool {
        let entries = try data.entries ?? records.index.ask { try $0.entries(data.record) }
        return try !UnclassifiedMark.parts(in: entries, isTopic: inTopic).allSatisfy {
            try isCovered($0, by: data.sensitivity)
        }
    }

    /// The same for a guardian who must not see one unless they wrote it, also while the index
    /// lacks its marks.
    func isUnclassified(_ data: AccessedData, for guardian: Identifier?, inTopic: Bool = false)
        throws -> Bool
    {
        guard !Self.essentialTypes.contains(data.type),
            try !hasMarks || isUnclassified(data, inTopic: inTopic)
        else { return false }
        guard let guardian else { return true }
        let entries = try data.entries ?? records.index.ask { try $0.entries(data.record) }
        return !RoleMark.isWritten(by: guardian, entries)
    }

    /// Whether a text is this member's name, or that of the person whom a reference means.
    private func isName(_ text: String, of reference: String) throws -> Bool {
        if try text == state.member(member)?.description_p.name { return true }
        guard case .relative(let type, let id, _) = ReferenceTarget(reference),
            ["Patient", "Practitioner", "RelatedPerson"].contains(type),
            let row = try records.index.current(type: type, fhirID: id)
        else { return false }
        let entries = try records.index.ask { try $0.entries(row.record) }
        // A name's `text` may go on with a department, after a bracket, a comma or a dash.
        let isPlain = !text.contains(where: "([,/:;|–".contains) && !text.contains(" - ")
        let parameters = ["family", "given"] + (isPlain ? ["name"] : [])
        let names = entries.compactMap { entry -> String? in
            guard parameters.contains(entry.parameter), case .string(let name) = entry.value
            else { return nil }
            return name
        }
        return OrdinaryWords.make(text, with: names)
    }

    /// Whether several patients' records have a text as the `display` of an ordinary code. It is
    /// then that code's name in some language, and says nothing about one of them.
    private func isCommonName(_ text: String, system: String, code: String) throws -> Bool {
        guard records.sensitivity.classes(ofText: text).isEmpty else { return false }
        let rows = try records.index.ask {
            try $0.rows(
                withToken: UnclassifiedMark.token(text, system: system, code: code),
                of: UnclassifiedMark.caption, types: nil, after: 0, limit: 100)
        }
        var patients = Set<Identifier>()
        for one in rows where patients.count < Self.commonPatientsMin {
            guard let data = try records.index.found(record: one.row.record)?.data,
                data.share == nil,
                let subject = data.subject
            else { continue }
            patients.insert(subject)
        }
        return patients.count == Self.commonPatientsMin
    }

    private static let commonPatientsMin = 3

    /// Whether a decision is about unclassified parts of a copy.
    func isAboutUnclassified(copy data: AccessedData) throws -> Bool {
        try data.isWhole
            || !Self.essentialTypes.contains(data.type)
                && (data.entries ?? records.index.ask { try $0.entries(data.record) })
                    .contains(UnclassifiedMark.copy)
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
        case .person: return true
        case .name(let text, let reference):
            return try rules.isOrdinary(text) || isName(text, of: reference)
        case .term(let text, let system, let code):
            if rules.isOrdinary(text, system: system, code: code) || isNamedByLabel(text) {
                return true
            }
            let namer = services.all((any DiagnosisNamer).self).first
            if Unclassified.isStandard(system) {
                // No name goes for a code that is not known without it.
                let classes = rules.classes(ofCode: code, system: system)
                let isKnown =
                    try classes.isEmpty
                    ? OrdinaryCodes.has(code, of: system) {
                        try namer?.name(ofCode: code, system: system) ?? text
                    } : isLabelled(classes) && OrdinaryWords.isSerial(code)
                guard isKnown else { return false }
                if text.isEmpty || OrdinaryWords.vouches(text) { return true }
                if try isCommonName(text, system: system, code: code) { return true }
            }
            // A full name in SNOMED CT ends with its kind.
            let name = text.replacing(/\s\((disorder|finding|procedure)\)$/.ignoresCase(), with: "")
            guard let concept = try namer?.concept(named: name, system: system, code: code) else {
                return false
            }
            return isLabelled(SensitivityLabel(of: try concept.parsed(), by: rules).codes)
        case .medicine(let name, let isCoded):
            if rules.isOrdinary(name) { return true }
            // A record from before the formulary knew the medicine lacks its label.
            let classes = rules.classesOfMedicine(name).subtracting([SensitivityTable.classless])
            guard isLabelled(classes) else { return false }
            // `r` does not say what the medicine reveals.
            let hasClass = label.bits & ~Sensitivity.restricted.bit != 0
            if isNamedByLabel(name) || isCoded && hasClass { return true }
            return try isSensitive(medicine: name).map { !$0 } ?? isCoded
        case .medication(let id):
            guard try hasMarks, let found = try records.index.found(type: "Medication", fhirID: id),
                !found.row.deleted
            else { return false }
            let entries = try records.index.ask { try $0.entries(found.row.record) }
            return try UnclassifiedMark.parts(in: entries, isTopic: false).allSatisfy { part in
                if case .medication = part { false } else { try isCovered(part, by: label) }
            }
        }
    }
}

extension AccessRule {
    /// Whether its terms would bring a record's unclassified parts from the custodian.
    func takesUnclassified(_ data: AccessedData) -> Bool {
        guard [.consent, .share].contains(kind), !records.contains(data.record) else { return true }
        return !data.sensitivity.isEmpty && exceptions.isEmpty && untouched.isEmpty
            || mayReach(data.record, in: contexts, .all, dataMs: nil)
    }
}

extension RecordReader {
    /// A record as it counts for the caller. For a guardian from whom classes are hidden, what
    /// somebody else wrote and nothing has classified may be of those classes.
    /// A read gets an excerpt, so only the topic counts for it.
    func screened(_ data: AccessedData, _ operation: AccessOperation) throws -> AccessedData {
        guard let classes = data.subject.flatMap({ request.unseen[$0] }),
            try access.isUnclassified(data, for: caller.person, inTopic: operation == .read)
        else { return data }
        var data = data
        data.sensitivity.bits |= classes.bits
        return data
    }

    /// A version without the unclassified parts that the caller must not see. Apply it to whatever
    /// is opened for them other than through this reader.
    package func abridged(_ stored: StoredVersion) throws -> StoredVersion {
        let findings = try hiddenParts(of: stored)
        guard let excerpt = Excerpt(without: findings) else { return stored }
        guard let content = excerpt.of(try stored.parsed()) else {
            throw NodeError(.forbidden, "this record cannot be shown in part")
        }
        var sidecar = stored.sidecar
        sidecar.edits = []
        sidecar.mediaType = CopyTrait.words(for: findings, in: excerpt)
        return StoredVersion(row: stored.row, sidecar: sidecar, content: content)
    }

    private func hiddenParts(of stored: StoredVersion) throws -> [Unclassified.Finding] {
        if let subject = stored.sidecar.patient, request.unseen[subject] != nil,
            !RoleMark.isWritten(by: caller.person, try RoleMark.entries(of: stored))
        {
            return try access.unclassified(in: stored)
        }
        // A member has one copy of a version, which may have come on a basis for somebody else.
        guard let origin = stored.sidecar.origin, stored.sidecar.has(.unclassified),
            var data = try records.index.found(record: stored.row.record)?.data
        else { return [] }
        data.share = origin.share
        var whole = data
        whole.isWhole = true
        guard try !decide(whole, .read).isPermitted, try decide(data, .read).isPermitted else {
            return []
        }
        return try access.unclassified(in: stored).filter {
            $0.weight < .topic || stored.sidecar.has(.unknown)
        }
    }
}
