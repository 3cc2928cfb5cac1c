import CairnKit
import FoundationEssentials

/// A member's secret for tokens, derived ids and case files.
struct InsuranceKey: Sendable {
    fileprivate let key: SymmetricKey

    /// HMAC-SHA256 over a purpose and its parts.
    func token(_ parts: String...) -> Digest {
        var hmac = HMAC<SHA256>(key: key)
        for part in parts { hmac.update(data: Array("\(part.utf8.count):\(part)".utf8)) }
        return Digest(Array(hmac.finalize())) ?? .zero
    }

    fileprivate var cipherKey: SymmetricKey { SymmetricKey(data: token("case-files").bytes) }
}

extension Digest {
    /// The first half of the digest, as an identifier.
    func identifier() throws -> Identifier {
        try Identifier(field: Data(bytes.prefix(Identifier.size)), of: "derived id")
    }
}

/// Keeps plans and case files as records of a type that FHIR cannot address.
///
/// A member's staff may read any record that is filed with no patient, for example in its proof.
/// So the content is encrypted once more, under the member's insurance key.
struct CaseStore: Sendable {
    static let type = "InsuranceFile"
    private static let parameter = "cairn-insurance"
    /// Search keys in one query.
    private static let keysMax = 256

    let records: Records

    /// One resource to write.
    struct Write {
        let type, id: String
        let json: [UInt8]
        /// The record whose patient and sensitivity the new resource inherits.
        var like: Sidecar?
        /// The patient under whom the resource is filed if `like` is `nil`.
        var patient: Identifier?
    }

    /// The member's insurance key. It is stored in the keystore beside the patients' random ids, so
    /// backups and replicas have it. Its name cannot collide, since no FHIR id has a slash.
    var key: InsuranceKey {
        get throws {
            let secret = try records.vault.keystore.patient(named: "insurance/key") { nil }
            return InsuranceKey(key: SymmetricKey(data: secret.bytes))
        }
    }

    static func indexEntries(of file: JSONView?) -> [SearchEntry] {
        (file?.items("keys") ?? []).compactMap(\.string).map {
            SearchEntry(parameter, .token(system: nil, code: $0))
        }
    }

    func row(_ name: String) throws -> VersionRow? {
        try records.index.current(type: Self.type, fhirID: name)
    }

    /// The names of the files that have one of these search keys.
    func names(withKeys keys: [String], atMost limit: Int) throws -> [String] {
        let clause = IndexClause.token(
            parameter: Self.parameter, anyOf: keys.map { .noSystem(code: $0) })
        let query = IndexQuery(type: Self.type, clauses: [clause], limit: limit)
        return try records.index.rows(query, in: .whole).map(\.row.fhirID)
    }

    /// Like `names(withKeys:atMost:)`, but for any number of keys, using several queries.
    func names(withAnyOf keys: [String]) throws -> Set<String> {
        Set(
            try stride(from: 0, to: keys.count, by: Self.keysMax).flatMap {
                try names(withKeys: Array(keys[$0...].prefix(Self.keysMax)), atMost: .max)
            })
    }

    /// A version of a file, by default the newest; `nil` if there is none, or it was erased.
    func read<File: Decodable>(_ name: String, version: UInt32? = nil) async throws -> File? {
        guard var row = try row(name) else { return nil }
        if let version, version != row.version {
            guard let earlier = try records.index.version(record: row.record, version) else {
                return nil
            }
            row = earlier
        }
        guard let stored = try await records.open([row], for: .bookkeeping).first else {
            return nil
        }
        let cipherKey = try key.cipherKey
        guard let text = try JSONDocument(parsing: stored.content).root["data"]?.string,
            let box = try? AES.GCM.SealedBox(combined: Data(base64Encoded: text) ?? Data()),
            let plain = try? AES.GCM.open(box, using: cipherKey, authenticating: Array(name.utf8))
        else {
            throw NodeError(
                .damaged, "record \(row.record) is not an insurance file of this member",
                hint: "run cairn verify on the node's data; it reports what is damaged")
        }
        return try JSONDecoder().decode(File.self, from: plain)
    }

    /// The next version of a file.
    func file(_ name: String, _ file: some Encodable, keys: [String] = []) throws -> Write {
        let box = try AES.GCM.seal(
            try JSONEncoder().encode(file), using: try key.cipherKey,
            authenticating: Array(name.utf8))
        let json = JSONObject([
            "resourceType": Self.type, "id": name, "keys": keys,
            "data": box.combined?.base64EncodedString(),
        ])
        return Write(type: Self.type, id: name, json: json.bytes)
    }

    /// Writes resources in one transaction on a person's behalf, and returns the first one's
    /// version. Record ids are derived, so a repeated write creates no second record.
    @discardableResult
    func write(_ writes: [Write], by caller: Caller) async throws -> UInt32 {
        let turn = await records.turns.take(writes.map { "\($0.type)/\($0.id)" })
        defer { turn.end() }
        let request = WriteRequest(caller: caller, reader: nil)
        let planned = try plan(writes, by: caller)
        do {
            _ = try await records.committer.commit(
                planned, intentBytes: records.committer.intentBytes(planned, request), stamps: [],
                caller: caller, idempotency: nil)
        } catch let refusal as LedgerRefusal {
            var attempt = 0
            try records.retry(refusal, attempt: &attempt)
            throw LedgerProblem.error("version-conflict")
        }
        return planned.first?.sidecar.version ?? 0
    }

    /// The next versions of resources. The ledger refuses them if another write comes first.
    func plan(_ writes: [Write], by caller: Caller) throws -> [PlannedWrite] {
        let request = WriteRequest(caller: caller, reader: nil)
        let planner = try records.planner(request, isCommitted: true)
        let key = try key
        let nowMs = Int64(clamping: records.clock())
        return try writes.enumerated().map { position, write in
            let current = try records.index.current(type: write.type, fhirID: write.id)
            let target = Planner.Target(
                record: try current?.record
                    ?? key.token("record", write.type, write.id).identifier(),
                previous: current.map(records.index.newest) ?? 0, type: write.type,
                fhirID: write.id, position: position,
                lastUpdatedMs: max(nowMs, (current?.lastUpdatedMs ?? 0) + 1))
            var planned = planner.write(
                target, resource: try JSONDocument(parsing: write.json).root, references: [])
            planned.sidecar.patient = write.patient
            if let like = write.like {
                planned.sidecar.patient = like.patient
                planned.sidecar.sensitivity = like.sensitivity
                planned.sidecar.judgedIn = like.judgedIn
            }
            return planned
        }
    }
}

extension Identifier {
    /// The name of a party's file on the claim or policy with this id.
    func fileName(isInsurers: Bool) -> String { "\(isInsurers ? "insurer" : "member")-\(self)" }
}
