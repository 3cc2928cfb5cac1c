import CairnKit

/// Records that members share with each other.
struct ShareHandler: RouteHandler {
    let context: RouteContext

    /// Lists the shares that this member has given or received, ended ones too, the oldest first.
    func list() throws -> ShareList {
        let reader = try reader
        let all = try node.engine.state.shares(of: node.identity.member)
        return ShareList(shares: try all.map { try listed($0, $1, reader) })
    }

    private func listed(_ id: Digest, _ share: WireShareState, _ reader: RecordReader) throws
        -> ShareList.Share
    {
        var listed = ShareList.Share(
            id: "\(id)", custodian: Hex.encode(share.custodian), grantee: Hex.encode(share.grantee),
            purpose: share.purpose, opener: Hex.encode(share.opener),
            standing: !share.receipt.isEmpty
                ? .purged
                : share.isOver(atMs: clock()) || node.access.rules.isVoid(id) ? .over : .open,
            sinceMs: share.sinceMs, untilMs: share.untilMs > 0 ? share.untilMs : nil)
        let basis = try node.engine.state.basis(id)?.opened.kind
        let duty =
            try basis == AccessRule.Kind.duty.rawValue
            ? id : records.vault.keystore.shareTerms(share.terms)?.disclosureDuty
        // The grantee sees for itself whom a share is about.
        if let subject = try node.sharing.sender.reference(of: share),
            try (duty.map(reader.lookup.demanded) ?? reader.lookup).knows(subject)
        {
            listed.subject = subject
        }
        if !share.endedBy.isEmpty {
            listed.endedBy = Hex.encode(share.endedBy)
            listed.endedMs = share.endedMs
            listed.endedBecause = share.endedBecause
        }
        if !share.receipt.isEmpty {
            listed.receipt = Hex.encode(share.receipt)
            listed.purgedMs = share.purgedMs
        }
        return listed
    }

    /// Stores the terms of a share that somebody is about to sign.
    func prepare() async throws -> StoredShareTerms {
        try call.body.requireNone()
        guard let subject = try parameters.value("subject") else {
            throw NodeError(
                .badRequest, "the subject parameter is missing", hint: "add subject=ID of a patient"
            )
        }
        let names = try parameters.rest.filter { $0.name == "record" }.map(\.value)
        let lookup = try reader.lookup
        let patient = try lookup.named(subject, type: "Patient")
        for name in names { try lookup.named(name) }
        try node.access.requireMayShare(patient, by: caller)
        let requester = try parameters.value("requester").map { text in
            guard let id = Identifier(hex: text), try records.state.person(id) != nil else {
                throw NodeError(
                    .badRequest, "the requester is not a person on the ledger",
                    hint: "give their id, 32 hexadecimal digits")
            }
            return id
        }
        let choice = try parameters.rest.filter { $0.name == "include" }.map(\.value)
        guard names.isEmpty || choice.isEmpty else {
            throw NodeError(
                .badRequest, "include is for a share of all of a patient's records",
                hint: "a share that lists its records sends each of them")
        }
        let preview = names.isEmpty ? try SharePreview(of: patient, reader) : nil
        let included = try await preview?.chosen(choice) ?? []
        let prepared = try node.sharing.sender.prepare(
            subject: subject, records: names, for: requester, including: included)
        let heldBack = (preview?.records.count ?? 0) - included.count
        let items =
            try parameters.value("preview") == "true" ? try await preview?.items() ?? [] : nil
        let patients = try [patient] + records.index.merged(with: patient).map(\.row)
        return StoredShareTerms(
            handles: prepared.handles.map(\.description), terms: "\(prepared.terms)",
            subject: prepared.reference,
            records: names.isEmpty
                ? try patients.map(lookup.count(ofPatient:)).reduce(0, +) - heldBack
                : prepared.count,
            heldBack: heldBack,
            preview: items?.filter { !included.contains($0.row.locator) }.map {
                .init(
                    record: $0.row.reference, summary: $0.summary, looksSensitive: $0.looksSensitive
                )
            })
    }
}
