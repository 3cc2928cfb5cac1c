import FHIR
package import LedgerCore
import SearchIndex
import Vault

/// Access to an imported file depends on the records made from it.
///
/// The file contains their data and names their patient. Once one of them is erased or filed under
/// another patient, nobody may read it. This is derived from the index at read time.
extension Records {
    /// The start of the ids of an import's Provenance, of its queue item, and of the resources that
    /// were read from a clinical document.
    package static let (importPrefix, queuePrefix, entryPrefix) = ("import-", "intake-", "doc-")

    /// The start of the id of a Provenance whose files their sender has withdrawn.
    package static let withdrawalPrefix = importPrefix + "withdrawn-"

    /// Longest chain of patient merges that is followed.
    private static let mergesMax = 16

    /// The records through which a file is read; `nil` if it is withheld from everybody.
    ///
    /// A file that is the content of a study or a document is not read through its Provenance.
    package func readers(of file: VersionRow) throws -> [FoundRecord]? {
        let naming = try index.found(naming: file)
        let own = naming.filter { $0.data.share == nil }
        if own.contains(where: \.row.isWithdrawal) { return nil }
        for record in own where try formerPatient(in: file, of: record) != nil { return nil }
        for (type, id) in try contents(of: file, own) {
            guard let record = try index.found(type: type, fhirID: id),
                try formerPatient(of: record, whenStored: file) == nil
            else { return nil }
        }
        let holders = naming.filter { !$0.row.isImportNote }
        return holders.isEmpty ? try naming.map(reader(through:)) : holders
    }

    /// Whether a file may go to another member along with a record that refers to it.
    package func mayAccompany(_ file: VersionRow, _ record: Identifier) throws -> Bool {
        guard let readers = try readers(of: file) else { return false }
        let subject = try index.subject(of: record)
        return readers.isEmpty || readers.contains { [nil, subject].contains($0.data.subject) }
    }

    /// The former patient that a file may name, if a record that refers to it was refiled since.
    package func formerPatient(in file: VersionRow, of holder: FoundRecord) throws -> Identifier? {
        guard Self.isMovable(holder.row.type) else { return nil }
        return try formerPatient(of: holder, whenStored: file)
    }

    /// The imported files that contain any of these records, excluding mere attachments.
    package func originals(of rows: [VersionRow]) throws -> [VersionRow] {
        var provenances: [Identifier: FoundRecord] = [:]
        for row in rows where try index.subject(of: row.record) != nil {
            for found in try self.provenances("target", row) {
                provenances[found.row.record] = found
            }
        }
        var ids = Set<String>()
        for record in provenances.keys {
            let documents = try references("entity", of: record).filter {
                $0.type == "DocumentReference"
            }.compactMap { try index.current(type: $0.type, fhirID: $0.id)?.record }
            for naming in [record] + documents { ids.formUnion(try index.files(namedBy: naming)) }
        }
        let references = Set(rows.map(\.reference))
        return try ids.sorted().compactMap { try index.current(type: "Binary", fhirID: $0) }
            .filter { file in
                let own = try index.found(naming: file).filter { $0.data.share == nil }
                return try contents(of: file, own).contains {
                    references.contains("\($0.type)/\($0.id)")
                }
            }
    }

    /// The records erased along with imported files: their queue items, and Provenances with no
    /// remaining targets.
    func importNotes(goingWith rows: [VersionRow]) throws -> [VersionRow] {
        let going = Set(rows.map(\.record))
        let notes = try rows.filter { $0.type == "Binary" }.flatMap(index.found(naming:))
            .filter { $0.data.share == nil && $0.row.isImportNote }
        return try Set(notes.map(\.row)).filter { note in
            try references("target", of: note.record).allSatisfy { type, id in
                guard !["Binary", "Patient"].contains(type),
                    let found = try index.found(type: type, fhirID: id)
                else { return true }
                return found.data.subject == nil || going.contains(found.row.record)
            }
        }.sorted { $0.record < $1.record }
    }

    /// This member's Provenances that refer to a record by a search parameter.
    package func provenances(_ parameter: String, _ row: VersionRow) throws -> [FoundRecord] {
        try index.ask { try $0.resources(naming: row.fhirID, type: row.type, parameter: parameter) }
            .map(index.found).filter { $0.row.type == "Provenance" && $0.data.share == nil }
    }

    /// What a record refers to by a search parameter.
    package func references(_ parameter: String, of record: Identifier) throws
        -> [(type: String, id: String)]
    {
        try index.ask { try $0.entries(record) }.compactMap { entry in
            guard entry.parameter == parameter, case .reference(let type?, let id) = entry.value
            else { return nil }
            return (type, id)
        }
    }

    /// The records that a file contains, as the Provenances of its import list them.
    ///
    /// - Parameter naming: this member's records that name the file.
    private func contents(of file: VersionRow, _ naming: [FoundRecord]) throws
        -> [(type: String, id: String)]
    {
        let holders = naming.map(\.row).filter { !$0.isImportNote }
        // A recording does not contain the heart rate that was computed from it.
        let containsAll = holders.allSatisfy { $0.fhirID.hasPrefix(Self.entryPrefix) }
        var targets = try naming.filter(\.row.isImportNote)
            .flatMap { try references("target", of: $0.row.record) }
            .filter { containsAll || $0.id.hasPrefix(Self.entryPrefix) }
        // The entries of a submitted document are stored after it, with a Provenance of their own.
        for document in holders where document.type == "DocumentReference" {
            for record in try provenances("entity", document).map(\.row.record)
            where try height(of: record, 1) >= height(of: file.record, file.version) {
                targets += try references("target", of: record)
                    .filter { $0.id.hasPrefix(Self.entryPrefix) }
            }
        }
        // Practitioners, places and medicines are in the documents of many patients.
        return targets.filter {
            RecordContext.isPatients($0.type)
                && !["Binary", "Location", "Medication"].contains($0.type)
        }
    }

    /// A record's patient when a file was stored (or in version 1), if it has changed since.
    private func formerPatient(of record: FoundRecord, whenStored file: VersionRow) throws
        -> Identifier?
    {
        guard record.row.version > 1 else { return nil }
        let height = try height(of: file.record, file.version)
        var (low, high) = (UInt32(1), record.row.version)
        while low < high {
            let middle = high - (high - low) / 2
            let isEarlier = try self.height(of: record.row.record, middle) <= height
            (low, high) = isEarlier ? (middle, high) : (low, middle - 1)
        }
        guard low < record.row.version, record.data.share == nil,
            let then = try index.version(record: record.row.record, low)
        else { return nil }
        return try formerPatient(of: record, in: then.locator)
    }

    /// A version's key stays in the key scope of the patient it was filed under.
    func formerPatient(of record: FoundRecord, in locator: Identifier) throws -> Identifier? {
        let former: Identifier?
        do { former = try vault.keystore.slot(locator)?.compartment.patient } catch {
            throw VaultProblem.error(error)
        }
        guard let former, former != record.data.subject else { return nil }
        let isMerged = try record.data.subject.map { try survivor($0) == survivor(former) } ?? false
        return isMerged ? nil : former
    }

    /// The surviving patient after following merges.
    func survivor(_ subject: Identifier) throws -> Identifier {
        var seen = [subject]
        while seen.count < Self.mergesMax,
            let patient = try index.records(ofSubject: seen[seen.count - 1], type: "Patient").first,
            try index.isReplaced(patient)
        {
            let linked = try references("link", of: patient.record)
                .compactMap { try index.found(type: $0.type, fhirID: $0.id) }
                .filter { $0.data.subject.map(seen.contains) == false }
            let next = try linked.first { try !index.isReplaced($0.row) } ?? linked.last
            guard let next = next?.data.subject else { break }
            seen.append(next)
        }
        return seen[seen.count - 1]
    }

    /// The height of the block that wrote a version; 0 if that version is lost.
    private func height(of record: Identifier, _ version: UInt32) throws -> UInt64 {
        try index.ask { try $0.version(record, UInt64(version)) }?.height ?? 0
    }
}

extension VersionRow {
    /// Whether it is a Provenance that withholds the files which it names.
    package var isWithdrawal: Bool { isImportNote && fhirID.hasPrefix(Records.withdrawalPrefix) }

    /// Whether it is the Provenance or the queue item of an import.
    package var isImportNote: Bool {
        type == "Provenance" && fhirID.hasPrefix(Records.importPrefix)
            || type == "Task" && fhirID.hasPrefix(Records.queuePrefix)
    }
}
