import CairnKit

/// Records that were erased for good, or shall be: what the ledger says, and the certificates.
struct ErasureHandler: RouteHandler {
    let context: RouteContext

    var secondSigner: SecondSigner {
        SecondSigner(records, node.eraser.register, node.configuration)
    }

    /// Erasures that are open, legal holds, and how long this member keeps its records.
    func erasures() throws -> ErasureList {
        let state = node.engine.state
        var rules = try state.retention(of: node.identity.member).rules
        if !rules.contains(where: { $0.type.isEmpty && $0.jurisdiction.isEmpty }) {
            rules.insert(Retention.standard, at: 0)
        }
        return ErasureList(
            erasures: try node.eraser.register.open().map { ListedErasure($0, $1) },
            holds: try state.holds().map { LegalHold($0, $1) },
            retention: rules.map {
                .init(
                    type: $0.type, jurisdiction: $0.jurisdiction, trigger: $0.trigger,
                    years: $0.years)
            })
    }

    /// One erasure, whatever became of it.
    func erasure() throws -> ListedErasure {
        let id = try erasureID()
        guard let erasure = try node.engine.state.erasure(id) else {
            throw NodeError(.notFound, "the ledger has no erasure with this id")
        }
        return ListedErasure(id, erasure)
    }

    /// The records that an erasure of one record or of a patient takes. With a ground, only where
    /// nothing stands in the way.
    func erasureScope() async throws -> ErasureScope {
        let parameters = try parameters
        // The scope omits writes that the ledger lacks, so none may be on its way there.
        if parameters.value("ground") != nil { try await node.outbox.requireSent() }
        var rows = try await reader.lookup.personalErasureScope(
            try handlers.erasureTarget(parameters))
        var requests: [Identifier: Digest] = [:]
        var delayDays: Int?
        if let ground = parameters.value("ground") {
            try await ErasureRules(records).requireErasable(rows, ground: ground)
            requests = try waitingRequests(within: rows, ground: ground)
            if requests.isEmpty, secondSigner.delayDays > 0 { delayDays = secondSigner.delayDays }
            // A request may lack private records, such as drafts, which the node then removes.
            if !requests.isEmpty { rows.removeAll { $0.isPrivate && requests[$0.record] == nil } }
        }
        return ErasureScope(
            records: rows.map {
                .init(
                    record: "\($0.record)", reference: $0.reference,
                    request: requests[$0.record]?.description)
            }, delayDays: delayDays)
    }

    /// By record. A request that names any other record is a conflict, since approving it would
    /// erase more than was meant.
    private func waitingRequests(within rows: [VersionRow], ground: String) throws
        -> [Identifier: Digest]
    {
        let scope = Set(rows.map(\.record))
        var requests: [Identifier: Digest] = [:]
        for id in Set(try scope.compactMap { Digest(try records.state.recordGuard($0).asked) }) {
            guard let erasure = try records.state.erasure(id) else { continue }
            let asked = erasure.records.compactMap { Identifier($0) }
            guard erasure.ground == ground, scope.isSuperset(of: asked) else {
                throw NodeError(
                    .conflict,
                    "erasure-waits: request \(id) names some of these records, with other records "
                        + "or on another ground",
                    hint: "review it at /erasures/\(id); to erase only these, refuse it first")
            }
            for record in asked { requests[record] = id }
        }
        return requests
    }

    func erasureCertificate() async throws -> Response {
        try requireNoQuery()
        let bytes = try await node.certificates.certificate(try erasureID())
        return Response.bytes(bytes, mediaType: Response.octets)
    }

    /// Who has signed and what remains. What is still being erased is waited for a while.
    func erasureOutcome() async throws -> ErasureOutcome {
        guard try caller.member == node.identity.member else {
            throw NodeError(.forbidden, "ask your own member's node what remains")
        }
        return try await node.erasureOutcomes.outcome(
            try erasureID(), patience: .seconds(10))
    }

    /// This node's word, signed now, on what it has of the versions that a certificate names.
    func erasureAbsence() async throws -> Response {
        let parameters = try parameters
        try parameters.requireOnly(["nonce"])
        guard let nonce = parameters.value("nonce").flatMap({ Identifier(hex: $0) }) else {
            throw NodeError(
                .badRequest, "a nonce is missing", hint: "nonce=32 random lowercase hex digits")
        }
        let bytes = try await node.certificates.answer(try erasureID(), nonce: nonce)
        return Response.bytes(bytes, mediaType: Response.octets)
    }

    private func erasureID() throws -> Digest {
        guard let id = Digest(hex: call.argument(0)) else {
            throw NodeError(
                .badRequest, "invalid erasure id",
                hint: "use the id of the requesting transaction: 64 lowercase hex digits")
        }
        return id
    }
}
