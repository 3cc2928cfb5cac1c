import CairnKit

/// What this node keeps beside the content of a copy, so that it reads as a resource of this
/// server: under its id on the ledger, marked with its custodian, with references that mean the
/// same here.
struct CopySidecar {
    let origin: Sidecar.Origin
    let record: Identifier
    let version: UInt32
    /// The custodian's Patient whom it is about, whatever it says itself.
    let about: Identifier?
    let receiver: ShareReceiver

    /// `meta.source` of a copy.
    static func source(_ custodian: Identifier) -> String { "urn:cairn:member:\(custodian)" }

    /// Makes it, and finds the files that the resource names.
    func make(
        _ beside: WireSharedSidecar, _ content: [UInt8]
    ) throws -> (sidecar: Sidecar, files: [Identifier]) {
        guard let form = Sidecar.Form(rawValue: Int(beside.form)),
            let sensitivity = Choice<Sensitivity>(codes: beside.sensitivity),
            try FHIRDefinitions.shared.isResourceType(beside.type) || isDisclosed(beside.type),
            !form.isFile || beside.type == "Binary"
        else { throw refusal }
        // Under one type and id there is one record, which keeps its type.
        let known = try receiver.index.current(record: record)
        let other = try receiver.index.current(type: beside.type, fhirID: "\(record)")
        guard known == nil || known?.type == beside.type, other == nil || other?.record == record
        else { throw refusal }
        var sidecar = Sidecar(
            record: record, version: version, type: beside.type, fhirID: "\(record)",
            // Whatever it says: whoever means to write the next version counts on from it.
            lastUpdatedMs: Int64(clamping: min(beside.lastUpdatedMs, Genesis.timeMsMax)),
            form: form, author: try Identifier(field: beside.author, of: "shared version"))
        sidecar.mediaType = beside.mediaType
        sidecar.contentBytes = beside.contentBytes
        sidecar.origin = origin
        sidecar.origin?.requester = Identifier(beside.requester)
        sidecar.origin?.contexts = beside.contexts.compactMap { Identifier($0) }
        sidecar.sensitivity = sensitivity
        guard form == .fhirJSON else { return (sidecar, []) }
        let root = try JSONDocument(parsing: content).root
        guard root["resourceType"]?.string == beside.type else { throw refusal }
        let (references, files) = try references(in: root, beside.references)
        sidecar.edits = ServerFields.edits(
            for: root, id: sidecar.fhirID, versionId: Int(version),
            lastUpdatedMs: sidecar.lastUpdatedMs, references: references,
            source: CopySidecar.source(origin.custodian))
        if let medicine = beside.references.first(where: { $0.text == Medicine.mark }) {
            sidecar.edits = Medicine.naming(medicine.target, in: root, sidecar.edits)
        }
        sidecar.patient = try patient(
            of: JSONDocument(parsing: try sidecar.served(content)).root, sidecar)
        return (sidecar, files)
    }

    /// Whether it is a feature's own type of record, which only a `Disclosure` brings.
    private func isDisclosed(_ type: String) throws -> Bool {
        guard ReferenceTarget.isID(type), let share = receiver.table.share(origin.share) else {
            return false
        }
        return try receiver.vault.keystore.shareTerms(share.terms)?.disclosureGround != nil
    }

    /// Files of the custodian that a resource names.
    func files(_ references: [WireSharedReference]) throws -> [Identifier] {
        try references.compactMap { try custodians($0.target) }.filter { $0.type == "Binary" }
            .map(\.record)
    }

    private typealias Replacement = (occurrence: ReferenceOccurrence, replacement: String)

    /// References to the custodian's records lead to them here, and so do those to this member's
    /// own. Any other that would mean a record of this server is named as the custodian's: another
    /// patient may have that id here.
    private func references(
        in root: JSONView, _ given: [WireSharedReference]
    ) throws -> (replacements: [Replacement], files: [Identifier]) {
        let targets = Dictionary(
            given.map { ($0.text, $0.target) }, uniquingKeysWith: { first, _ in first })
        var replacements: [Replacement] = []
        var files: [Identifier] = []
        for occurrence in ReferenceFinder.references(in: root) where occurrence.kind != .narrative {
            if let target = targets[occurrence.text], let found = try custodians(target) {
                replacements.append((occurrence, target))
                if found.type == "Binary", !files.contains(found.record) {
                    files.append(found.record)
                }
            } else if let own = try targets[occurrence.text].flatMap(ownReference) {
                replacements.append((occurrence, own))
            } else if case .relative(let type, let id, _) = occurrence.target {
                let name = "urn:cairn:member:\(origin.custodian):\(type):\(id)"
                replacements.append((occurrence, name))
            }
        }
        return (replacements, files)
    }

    /// What a target is called here, where it is a record of this member: whose result it is, and
    /// the order that it follows from.
    private func ownReference(_ target: String) throws -> String? {
        guard case .relative(let type, let id, _) = ReferenceTarget(target), type != "Binary",
            let record = Identifier(hex: id), let entry = try receiver.state.record(record),
            Identifier(entry.custodian) == receiver.identity.member,
            let row = try receiver.index.current(record: record), row.type == type, !row.deleted
        else { return nil }
        return row.reference
    }

    /// What a target names, where it is a record of the custodian.
    private func custodians(_ target: String) throws -> (type: String, record: Identifier)? {
        guard case .relative(let type, let id, _) = ReferenceTarget(target),
            let record = Identifier(hex: id), let entry = try receiver.state.record(record),
            Identifier(entry.custodian) == origin.custodian
        else { return nil }
        return (type, record)
    }

    /// As for own records: whoever the resource is about.
    private func patient(of resource: JSONView, _ sidecar: Sidecar) throws -> Identifier? {
        let keystore = receiver.vault.keystore
        if PatientCompartment.isPatient(resource) {
            return try keystore.patient(named: sidecar.fhirID) { nil }
        }
        guard let text = PatientCompartment.subject(of: resource),
            case .relative("Patient", let id, _) = ReferenceTarget(text)
        else { return try about.map { try keystore.patient(named: "\($0)") { nil } } }
        return try keystore.patient(named: id) { nil }
    }

    private var refusal: NodeError {
        NodeError(
            .unprocessable, "shared record \(record) does not match its metadata",
            hint: "its custodian can check it with cairn verify")
    }
}
