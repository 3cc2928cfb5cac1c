import AccessAudit
import AccessPolicy
import Contracts
import FHIR
import FHIRSearch
import FeatureKit
import Identity
import LedgerCore
import NodeSupport
import RecordStore
import Synchronization
import struct LedgerCore.Digest

/// Records as one person sees them, with the notes that this left.
struct Viewer: Sendable {
    let caller: Caller
    let node: CairnNode
    let notes = Notes()

    /// What was kept, request by request.
    final class Notes: Sendable {
        private let kept = Mutex<[[AccessNote]]>([])
        var all: [[AccessNote]] { kept.withLock { $0 } }
        func keep(_ notes: [AccessNote]) { kept.withLock { $0.append(notes) } }
    }

    init(
        _ node: CairnNode, _ roles: Set<Role>, person: Identifier? = nil, scope: TokenScope? = nil
    ) {
        var random = SystemRandomNumberGenerator()
        var caller = Caller(
            person: person ?? Identifier(using: &random), member: node.identity.member,
            roles: roles, tier: .ownKey, key: nil, evidence: .zero)
        caller.scope = scope
        self.caller = caller
        self.node = node
    }

    /// Does something as one request, and has its notes kept.
    func request<Result>(
        _ body: (RecordReader) async throws -> Result
    ) async throws -> Result {
        let trail = AccessTrail { [notes] _, kept in notes.keep(kept) }
        let reader = try node.access.reader(
            AccessRequest(caller, purpose: .treat, workstation: "ward 3"), trail, node.records)
        do {
            let result = try await body(reader)
            try await trail.settle(reader.request)
            return result
        } catch {
            try await trail.settle(reader.request)
            throw error
        }
    }

    /// Type and id of all that a search finds, and the total.
    func search(
        _ type: String, _ query: String = ""
    ) async throws -> (found: [String], total: Int?) {
        let query = try SearchQuery(type: type, parameters: try QueryString.pairs(query))
        let page = try await request { try await $0.search(query) }
        return (page.versions.map(\.row.reference), page.total)
    }

    /// Why something cannot be read; `nil` where it can.
    func refusal(_ reference: String, version: String? = nil) async throws -> NodeError? {
        let parts = reference.split(separator: "/").map(String.init)
        do {
            if parts[0] == "Binary" {
                _ = try await request { try await $0.file(id: parts[1], version: version) }
            } else {
                _ = try await request {
                    try await $0.read(type: parts[0], id: parts[1], version: version)
                }
            }
            return nil
        } catch let error as NodeError { return error }
    }

    /// A write by this person.
    func writing() throws -> WriteRequest {
        let reader = try node.access.reader(
            AccessRequest(caller, purpose: .treat, workstation: "ward 3"), node.access.trail(),
            node.records)
        return WriteRequest(caller: caller, reader: reader)
    }
}

extension ErasureStage {
    /// The pseudonym of a patient.
    func subject(_ patient: String) async throws -> Identifier {
        try required(
            try await records.read(type: "Patient", id: patient, for: .rule).sidecar.patient)
    }

    /// Lets a patient forbid one person to read anything.
    func forbid(_ viewer: Viewer, _ patient: String) async throws {
        let source = Digest.sha256(viewer.caller.person.bytes)
        let rule = AccessRule(
            .objection, source: source, .init(.people([viewer.caller.person])))
        try node.node.access.rules.put([rule], from: source, about: try await subject(patient))
    }

    /// Keeps a file; gives its id.
    func file(by author: Caller? = nil) async throws -> String {
        let request = author.map { WriteRequest(caller: $0, reader: nil) } ?? node.request()
        let upload = try FileUpload(records, mediaType: "text/plain", request)
        try await upload.append([1, 2, 3])
        return try required(try await upload.finish().row).fhirID
    }
}
