import ClientKit
public import FHIR
import Identity
import LedgerCore

/// A connection to one Cairn node, in one person's name. Tasks can share it.
///
/// Every method throws ``CairnError``, or `CancellationError` if its task is cancelled.
///
/// ```swift
/// let patient = try await CairnConnection.connect(
///     to: "http://localhost:8080", credentials: .wallet(path: "doctor.wallet")
/// ) { try await $0.read("Patient", id: "123") }
/// ```
public struct CairnConnection: Sendable {
    private let client: CairnHTTPClient

    private static let fhirJSON = "application/fhir+json"

    /// How requests are authenticated.
    ///
    /// ```swift
    /// let person = CairnConnection.Credentials.wallet(path: "ada.wallet", passphrase: passphrase)
    /// let script = CairnConnection.Credentials.bearerToken(token)
    /// ```
    public struct Credentials: Sendable {
        fileprivate let load: @Sendable () throws -> CairnHTTPClient.Credentials

        /// Signs each request (RFC 9421) with the key in a wallet file.
        ///
        /// - Parameter passphrase: Required if the wallet is locked.
        public static func wallet(path: String, passphrase: String? = nil) -> Credentials {
            Credentials { .wallet(try WalletFile.read(path).unlock(passphrase: passphrase)) }
        }

        /// Sends a bearer token, such as the one that `cairn token` prints.
        public static func bearerToken(_ token: String) -> Credentials {
            Credentials { .token(token) }
        }
    }

    /// Runs `body` with a connection, and closes the connection afterwards.
    ///
    /// The node is first contacted by the first request. Errors of `body` pass through unchanged.
    ///
    /// - Parameter url: The node's address without `/fhir`, for example `http://localhost:8080`.
    public static func connect<Value: Sendable>(
        to url: String, credentials: Credentials,
        body: (CairnConnection) async throws -> Value
    ) async throws -> Value {
        guard let server = HTTPURL(base: url) else {
            throw CairnError(
                code: "usage", message: "Invalid address \"\(url)\". Expected http(s)://host:port.")
        }
        let loaded = try await CairnError.translating { try credentials.load() }
        return try await CairnHTTPClient.with(server: server, credentials: loaded) {
            try await body(CairnConnection(client: $0))
        }
    }

    /// Stores a new resource and returns it with the id that the server assigned.
    ///
    /// ```swift
    /// let patient = try FHIRResource(json: #"{"resourceType": "Patient", "gender": "female"}"#)
    /// let id = try await cairn.create(patient).id
    /// ```
    public func create(_ resource: FHIRResource) async throws -> FHIRResource {
        let request = ClientRequest(
            .post, "/fhir" + Self.path(resource.resourceType),
            headers: [("Content-Type", Self.fhirJSON), ("Accept", Self.fhirJSON)],
            body: .bytes(resource.json, digest: nil))
        return try await CairnError.translating {
            try FHIRResource(json: try await client.send(request).body)
        }
    }

    /// Returns the current version of a resource.
    public func read(_ type: String, id: String) async throws -> FHIRResource {
        try await CairnError.translating {
            try FHIRResource(json: try await get("/fhir" + Self.path(type, id)))
        }
    }

    /// Returns the resources that match a search, following the result's pages.
    ///
    /// ```swift
    /// let results = try await cairn.search(
    ///     "Observation", parameters: [("patient", "123"), ("date", "ge2024")], limit: 20)
    /// ```
    ///
    /// - Parameters:
    ///   - parameters: FHIR search parameters, not percent-encoded. A name can repeat.
    ///   - limit: The most resources to return; `nil` returns all of them.
    public func search(
        _ type: String, parameters: [(name: String, value: String)] = [], limit: Int? = nil
    ) async throws -> [FHIRResource] {
        let query = parameters.map {
            "\(RequestTarget.segment($0.name))=\(RequestTarget.segment($0.value))"
        }.joined(separator: "&")
        let limit = max(limit ?? .max, 0)
        return try await CairnError.translating {
            var target: String? = "/fhir" + Self.path(type) + (query.isEmpty ? "" : "?" + query)
            var visited: Set<String> = []
            var matches: [FHIRResource] = []
            while let page = target, matches.count < limit, visited.insert(page).inserted {
                let bundle = try JSONDocument(parsing: try await get(page)).root
                matches += try Self.matches(in: bundle)
                target = RequestTarget.nextPage(of: bundle, prefix: client.server.path)
            }
            return Array(matches.prefix(limit))
        }
    }

    /// Downloads a proof that the current version of a resource is on the ledger.
    ///
    /// Check it with ``VerifiedProof/init(verifying:trusting:)``.
    ///
    /// - Parameter includingContent: Whether the proof contains the resource, which anyone who
    ///   holds the proof can then read.
    public func proof(
        of type: String, id: String, includingContent: Bool = false
    ) async throws -> [UInt8] {
        let query = includingContent ? "?opening=true" : ""
        let request = ClientRequest(.get, "/api/v1/proofs" + Self.path(type, id) + query)
        return try await CairnError.translating { try await client.send(request).body }
    }

    private func get(_ target: String) async throws -> [UInt8] {
        try await client.send(ClientRequest(.get, target, headers: [("Accept", Self.fhirJSON)]))
            .body
    }

    private static func path(_ segments: String...) -> String {
        segments.map { "/" + RequestTarget.segment($0) }.joined()
    }

    /// Leaves out included resources and the server's warnings.
    private static func matches(in bundle: JSONView) throws -> [FHIRResource] {
        try bundle["entry"]?.elements
            .filter { $0["search"]?["mode"]?.isString("match") ?? true }
            .compactMap { $0["resource"] }
            .map { try FHIRResource(json: Array($0.rawBytes)) } ?? []
    }
}
