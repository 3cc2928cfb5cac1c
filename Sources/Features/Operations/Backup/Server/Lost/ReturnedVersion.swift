import CairnKit
import FoundationEssentials

/// Another member's copy of a lost version, whose content matches the ledger.
struct ReturnedVersion {
    let locator: Identifier
    let content: [UInt8]
    let secret: Digest
    let commitment: Commitment
    /// As the other member keeps it, with ids from the ledger.
    let copy: Sidecar
    /// Its id here.
    let fhirID: String
    private let patient: Identifier?
    private let resource: JSONView?

    /// `nil` if its id here cannot be told.
    ///
    /// - Parameter isNamed: whether its author chose the id.
    init?(
        _ piece: HeldVersions.Piece, of write: RecordsCommand.Write, at locator: Identifier,
        isNamed: Bool, _ records: Records
    ) throws {
        let content = [UInt8](piece.content)
        self.locator = locator
        self.content = content
        secret = piece.secret
        commitment = write.commitment
        patient = piece.patient
        copy = try Sidecar(bytes: [UInt8](piece.sidecar))
        resource = copy.form == .fhirJSON ? try JSONDocument(parsing: content).root : nil
        let known = try records.index.current(record: write.record)
        let type =
            copy.form == .tombstone
            ? (content.isEmpty ? copy.type : nil) : resource?["resourceType"]?.string ?? "Binary"
        let isOpened = write.commitment.opens(content, secret: piece.secret) {
            ElementLines.visit(content, $0)
        }
        guard isOpened, copy.record == write.record, copy.version == write.previous + 1,
            copy.contentBytes == content.count, copy.type == type,
            [nil, type].contains(known?.type)
        else {
            throw NodeError(
                .unprocessable,
                "a returned copy of record \(write.record) does not match the ledger")
        }
        let stated = isNamed || write.previous > 0 ? resource?["id"]?.string : "\(write.record)"
        guard let id = known?.fhirID ?? stated else { return nil }
        fhirID = id
    }

    /// The version's metadata, as the custodian stores it; `nil` if the version was superseded, or
    /// its patient is not here.
    ///
    /// - Parameter names: the FHIR ids of the records that are recovered with it.
    func sidecar(among names: [Identifier: String], _ records: Records) async throws -> Sidecar? {
        let current = try records.index.current(type: copy.type, fhirID: fhirID)
        guard current.map({ $0.record == copy.record && $0.version <= copy.version }) ?? true,
            copy.type != PrivateRecord.type
        else { return nil }
        var sidecar = Sidecar(
            record: copy.record, version: copy.version, type: copy.type, fhirID: fhirID,
            lastUpdatedMs: copy.lastUpdatedMs, form: copy.form, author: copy.author)
        if copy.form.isFile { sidecar.mediaType = copy.mediaType }
        sidecar.contentBytes = copy.contentBytes
        sidecar.sensitivity = copy.sensitivity
        if let current {
            let before = try Sidecar(bytes: await records.vault.openSidecar(current.locator))
            sidecar.patient = before.patient
            sidecar.claims = before.claims
            sidecar.judgedIn = before.judgedIn
            sidecar.earlierAuthors = Set(before.earlierAuthors + [before.author]).sorted()
            sidecar.sensitivity.bits |= before.sensitivity.bits
        }
        guard let resource else { return sidecar }
        sidecar.edits = ServerFields.edits(
            for: resource, id: fhirID, versionId: Int(copy.version),
            lastUpdatedMs: copy.lastUpdatedMs,
            references: try references(in: resource, names, records.index))
        let served = try JSONDocument(parsing: sidecar.served(content)).root
        if copy.type == "Patient" {
            sidecar.patient = try records.committer.indexer.patient(named: fhirID)
        } else if case .relative("Patient", let id, _) = PatientCompartment.subject(of: served).map(
            ReferenceTarget.init)
        {
            sidecar.patient = try records.index.found(type: "Patient", fhirID: id)?.data.subject
        } else if sidecar.patient == nil, let patient {
            sidecar.patient = try records.index.subject(of: patient)
        }
        return sidecar.patient == nil ? nil : sidecar
    }

    /// The references that were resolved when it was written, such as those within a Bundle.
    private func references(
        in resource: JSONView, _ names: [Identifier: String], _ index: RecordIndex
    ) throws -> [(occurrence: ReferenceOccurrence, replacement: String)] {
        let edits = Dictionary(copy.edits.map { ($0.offset, $0.inserted) }) { $1 }
        return try ReferenceFinder.references(in: resource).compactMap { occurrence in
            guard let edit = edits[occurrence.range.lowerBound - resource.range.lowerBound],
                let text = try JSONDocument(parsing: edit).root.string,
                case .relative(let type, let id, _) = ReferenceTarget(text),
                let record = Identifier(hex: id)
            else { return nil }
            // The other member must not change a reference that the author wrote directly.
            if case .relative = occurrence.target { return nil }
            return (
                occurrence,
                "\(type)/\(try index.current(record: record)?.fhirID ?? names[record] ?? id)"
            )
        }
    }
}
