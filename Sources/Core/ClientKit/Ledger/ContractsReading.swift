import FHIR
package import LedgerCore

/// The contract versions that a ledger runs, as reported by a node.
package struct ContractsStatus: Sendable {
    package let height: UInt64
    package let members: Int
    /// Ids and names of all members.
    package let roll: [(id: Identifier, name: String)]
    package let contracts: [Row]
    package let pending: Pending?
    /// The newest contract versions that the node's release supports.
    package let program: [String: UInt32]
    /// The members that may vouch for each attribute. For other attributes, the person's own member
    /// does.
    package let authorities: [(attribute: String, members: [Identifier])]

    /// A contract that the ledger runs.
    package struct Row: Sendable {
        package let name: String
        package let oldest: UInt32
        package let newest: UInt32
        package let isPaused: Bool
    }

    /// An activation that waits for its height.
    package struct Pending: Sendable {
        package let height: UInt64
        package let release: String
        package let versions: [(name: String, version: UInt32)]
    }

    /// Whether the ledger accepts a version of a contract now.
    package func runs(_ contract: String, _ version: UInt32) -> Bool {
        contracts.contains { row in
            row.name == contract && (row.oldest...max(row.oldest, row.newest)).contains(version)
                && !row.isPaused
        }
    }

    init(_ root: JSONView) throws {
        func number(_ view: JSONView?) throws -> UInt64 {
            guard let number = view?.numberText.flatMap({ UInt64($0) }) else {
                throw ClientError.unexpected(what: "a number is missing")
            }
            return number
        }
        func versions(_ rows: [JSONView]) throws -> [(name: String, version: UInt32)] {
            try rows.map {
                ($0["name"]?.string ?? "", UInt32(clamping: try number($0["newest"])))
            }
        }
        height = try number(root["height"])
        members = Int(clamping: try number(root["members"]))
        roll = root.items("roll").compactMap { member in
            let id = member["id"]?.string.flatMap { Identifier(hex: $0) }
            return id.map { ($0, member["name"]?.string ?? "") }
        }
        contracts = try root.items("contracts").map { row in
            Row(
                name: row["name"]?.string ?? "",
                oldest: UInt32(clamping: try number(row["oldest"])),
                newest: UInt32(clamping: try number(row["newest"])),
                isPaused: row["paused"]?.bool ?? false)
        }
        pending = try root["pending"].map {
            Pending(
                height: try number($0["height"]), release: $0["release"]?.string ?? "",
                versions: try versions($0.items("versions")))
        }
        program = Dictionary(
            try versions(root.items("program")).map { ($0.name, $0.version) },
            uniquingKeysWith: { first, _ in first })
        authorities = root.items("authorities").map { name in
            let members = name.items("members").compactMap(\.string)
            return (name["attribute"]?.string ?? "", members.compactMap { Identifier(hex: $0) })
        }
    }
}

/// A command that awaits approvals on the ledger, as reported by a node. The intent is checked
/// against the id.
package struct Proposal: Sendable {
    package let id: Digest
    /// `waiting`, `carried-out`, `refused` or `expired`.
    package let standing: String
    package let proposer: String
    /// When the policy's deadlines start counting, in ms since 1970.
    package let sinceMs: UInt64
    package let deadlineMs: UInt64
    /// Present only while the proposal is waiting.
    package let intent: Intent?
    package let policy: String?
    package let reason: String?
    /// Whether the vote that carried it out is not final yet.
    package let isUnconfirmed: Bool
    package let stamps: [(person: String, refusal: String?)]

    init(_ root: JSONView) throws {
        guard let id = root["id"]?.string.flatMap({ Digest(hex: $0) }) else {
            throw ClientError.unexpected(what: "a proposal has no id")
        }
        self.id = id
        standing = root["standing"]?.string ?? ""
        proposer = root["proposer"]?.string ?? ""
        sinceMs = root["sinceMs"]?.numberText.flatMap { UInt64($0) } ?? 0
        deadlineMs = root["deadlineMs"]?.numberText.flatMap { UInt64($0) } ?? 0
        if let text = root["intent"]?.string {
            guard let bytes = Base64.decode(text), Intent.id(of: bytes) == id,
                let intent = try? Intent(bytes: bytes)
            else {
                throw ClientError.unexpected(what: "a proposal's intent does not match its id")
            }
            self.intent = intent
        } else {
            intent = nil
        }
        policy = root["policy"]?.string
        reason = root["reason"]?.string
        isUnconfirmed = root["unconfirmed"]?.bool ?? false
        stamps = root.items("stamps").map {
            ($0["person"]?.string ?? "", $0["refusal"]?.string)
        }
    }
}

extension CairnHTTPClient {
    /// Which versions of the contracts the channel runs.
    package func contracts(channel: String) async throws -> ContractsStatus {
        try ContractsStatus(try await ledger(channel, "contracts"))
    }

    /// All proposals that the ledger keeps.
    package func proposals(channel: String) async throws -> [Proposal] {
        try await ledger(channel, "proposals").items("proposals").map { try Proposal($0) }
    }

    /// One proposal, by the id of its intent.
    package func proposal(_ id: Digest, channel: String) async throws -> Proposal {
        let proposal = try Proposal(try await ledger(channel, "proposals/\(id)"))
        guard proposal.id == id else {
            throw ClientError.unexpected(what: "the server returned a different proposal")
        }
        return proposal
    }

    func ledger(_ channel: String, _ what: String) async throws -> JSONView {
        let target = "/api/v1/ledger/\(RequestTarget.segment(channel))/\(what)"
        let answer = try await send(ClientRequest(.get, target))
        guard let root = answer.json else {
            throw ClientError.unexpected(what: "the body is not valid JSON")
        }
        return root
    }

    /// Posts a JSON body.
    package func post(json body: [UInt8], to target: String) async throws -> ClientResponse {
        let headers = [("Content-Type", "application/json")]
        return try await send(
            ClientRequest(.post, target, headers: headers, body: .bytes(body, digest: nil)))
    }
}
