import CairnKit

/// One NDJSON file of an export. Its content stays in the vault until it is downloaded.
struct ExportFile: Sendable, Codable {
    /// The manifest's list that has the file.
    enum Section: String, CaseIterable, Codable {
        case output, deleted, error
    }

    let section: Section
    /// The resource type of its lines.
    let type: String
    var lines = 0
    /// The size without the node's base URL, which occurs `urls` times.
    var sizeBytes = 0
    var urls = 0
    /// Set only by 0.7.0, which measured these prescriptions with another status. The size of such
    /// a file is wrong.
    var held: Set<Identifier>?
    /// The content of an error file.
    var text: String?
    /// The name of the list of its versions.
    var list = Identifier.random()
}

/// A version of a record in an export.
struct ExportedVersion: Sendable, Codable {
    let record: Identifier
    let version: UInt32
}

/// What a restart keeps of a job.
struct StoredExport: Sendable, Codable {
    /// Who asked. Their roles are looked up at each use.
    struct Requester: Sendable, Codable {
        private let person: Identifier
        private let tier: UInt8
        private let key: Digest?
        private let evidence: Digest
        private let purpose, workstation: String
        private let client, patient: String?
        private let grants: [TokenScope.Grant]

        init(_ request: AccessRequest) {
            let caller = request.caller
            let scope = request.caller.scope
            person = caller.person
            tier = caller.tier.rawValue
            key = caller.key
            evidence = caller.evidence
            purpose = request.purpose.rawValue
            workstation = request.workstation
            client = scope?.client
            patient = scope?.patient
            grants = scope?.grants ?? []
        }

        func request(at member: Identifier) -> AccessRequest {
            var caller = Caller(
                person: person, member: member, roles: [], tier: Tier(rawValue: tier) ?? .bearer,
                key: key, evidence: evidence)
            caller.scope = client.map { TokenScope(client: $0, grants: grants, patient: patient) }
            return AccessRequest(
                caller, purpose: PurposeOfUse(rawValue: purpose) ?? .treat, workstation: workstation
            )
        }
    }

    let id: Identifier
    let request: ExportRequest
    let requester: Requester
    /// The kick-off URL, which the manifest repeats, and its FHIR base.
    let url, base: String
    let transactionMs: UInt64
    var files: [ExportFile] = []
    /// `nil` while it is unfinished.
    var expiresMs: UInt64?
}

/// The jobs and their lists on disk. They are local, so that no backup brings one back.
struct ExportStore: Sendable {
    static let jobsDeclaration = StoreDeclaration("export-jobs", .local)
    static let listsDeclaration = StoreDeclaration("export-lists", .local)

    let jobs: FeatureStore<StoredExport>
    let lists: FeatureStore<[ExportedVersion]>

    init(_ context: NodeContext) throws {
        jobs = try FeatureStore(Self.jobsDeclaration, context)
        lists = try FeatureStore(Self.listsDeclaration, context)
    }

    /// The jobs, oldest first. Removes damaged ones, and the lists of unfinished ones.
    func recover() throws -> [StoredExport] {
        let all = try jobs.names().compactMap { name in
            let job = FailureLog.attempt("reading an export") { try jobs.read(name) }
            if job == nil { try jobs.remove(name) }
            return job
        }
        try Set(lists.names()).subtracting(all.flatMap(\.files).map(\.list)).forEach(lists.remove)
        return all.sorted { $0.transactionMs < $1.transactionMs }
    }
}
