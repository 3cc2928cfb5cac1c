import AccessPolicy
import FHIR
import NodeSupport
import RecordStore
import SearchIndex

extension RecordReader {
    /// The Patient that a person named. One that is hidden from them looks absent.
    func chosenPatient(_ id: String) throws -> FoundRecord {
        guard let found = try records.index.found(type: "Patient", fhirID: id), !found.row.deleted,
            found.data.share == nil, try knows(found)
        else {
            noteAbsence()
            throw NodeError(
                .unprocessable, "there is no Patient with the chosen id",
                hint: "`cairn find` shows the id of a patient")
        }
        return found
    }
}

/// Whom an input is about.
extension Filing {
    /// The patient; `nil` for one to create.
    ///
    /// - Parameter isConfirmed: whether staff chose the patient while looking at this very input.
    /// - Throws: `Unmappable` where a person must decide.
    func find(
        _ described: JSONView, _ item: ImportItem, _ chosen: FoundRecord?, isConfirmed: Bool
    ) throws -> FoundRecord? {
        if isConfirmed, let chosen { return chosen }
        var found: FoundRecord?
        do {
            if !createsPatient {
                found = try intake.matcher.patient(
                    describedBy: described, mayCorrect: item.authority == .registers, as: reader)
            }
        } catch is Unmappable where chosen != nil {
            // The choice settles what matching leaves open.
        }
        if let found, let chosen, found.row.record != chosen.row.record {
            throw Unmappable("The identifier \(Unmappable.contested) than the chosen one.")
        }
        if let patient = chosen ?? found { return patient }
        let hasIdentifier = described.items("identifier").contains { $0["value"] != nil }
        guard
            hasIdentifier || described["name"] != nil && described["birthDate"] != nil
                || createsPatient && described["name"] != nil
        else {
            throw Unmappable("The patient has no identifier, and no name with a birth date.")
        }
        guard createsPatient || item.authority != .refers else {
            throw Unmappable("No registered patient matches.")
        }
        return nil
    }

    /// Checks what matching does not, before an input is filed with a stored Patient.
    ///
    /// - Throws: `Unmappable` where a person must decide.
    func requireFit(
        _ described: JSONView, _ item: ImportItem, _ known: FoundRecord, isChosen: Bool
    ) async throws {
        let numbers = Self.numbers(of: described)
        // A merge, which has a step after the commit, is expected to change numbers.
        let mayMerge = item.finish != nil && item.authority == .registers
        guard isChosen ? item.authority == .registers : numbers.count > 1 && !mayMerge
        else { return }
        let stored = try await records.open(known.row, for: .rule).parsed()
        let marks = [described, stored].map { patient in
            [patient["birthDate"]?.string, patient.names.first?.given.first].map {
                $0.map(IndexText.fold)
            }
        }
        guard zip(marks[0], marks[1]).contains(where: { $0 != nil && $1 != nil && $0 != $1 })
        else { return }
        let own = Self.numbers(of: stored)
        let agreements = numbers.compactMap { own[$0.key]?.isDisjoint(with: $0.value) }.map { !$0 }
        if isChosen, !agreements.contains(true) {
            throw Unmappable("It would change the chosen patient's name or birth date.")
        }
        // Twins may share an insurance number, and strangers a placeholder.
        guard agreements.contains(false) else { return }
        throw Unmappable(
            "A patient has one of the identifiers, but differs in another, and in the given name "
                + "or the birth date.")
    }

    /// The values of a Patient's identifiers by system and type.
    private static func numbers(of patient: JSONView) -> [String: Set<String>] {
        var numbers: [String: Set<String>] = [:]
        for identifier in patient.identifiers {
            guard let value = identifier.value else { continue }
            let kind = identifier.json.codings("type").first?.code
            numbers["\(identifier.system ?? "") \(kind ?? "")", default: []].insert(value)
        }
        return numbers
    }

    /// What two inputs about the same new patient have in common.
    static func locks(of patient: JSONView) -> [String] {
        let values = patient.identifiers.compactMap(\.value)
        return (values + [patient["birthDate"]?.string].compactMap { $0 }).map { "patient \($0)" }
    }
}
