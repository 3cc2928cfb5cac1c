import AccessAudit
import AccessPolicy
import Contracts
import FHIR
import FeatureKit
import HTTPKit
import Hummingbird
import LedgerCore
import NodeSupport

/// Sensitivity labels of existing records.
extension FHIRHandler {
    /// A privacy officer's request: label one record by hand, or reapply the rules to a batch of
    /// patients.
    private enum Wanted: Sendable {
        case record(type: String, id: String, classes: Choice<Sensitivity>)
        case all(after: Identifier?)
    }

    /// POST /api/v1/labels. The record is named in the body, because URLs get logged.
    func relabel() async throws -> Response {
        try requireNoQuery()
        var request = try reader.request
        request.purpose = .hoperat
        let wanted = try await call.body.collect(
            limitBytes: GatewayLimits.labelBodyBytesMax
        ) { try Self.wanted($0) }
        let changed: [Relabelled]
        var last: Identifier?
        switch wanted {
        case .record(let type, let id, let classes):
            changed = try await node.access.relabel(
                type: type, id: id, as: classes, by: request.caller)
        case .all(let after):
            (changed, last) = try await node.access.relabel(after: after, by: request.caller)
        }
        let notes = Set(changed.compactMap(\.subject)).sorted().map {
            AccessNote(.listing, of: $0, nil)
        }
        try await node.access.log.keep(request, notes)
        let relabelled = changed.map {
            Relabelling.Change(record: $0.reference, from: $0.from.codes, to: $0.to.codes)
        }
        return try .json(encoding: Relabelling(relabelled: relabelled, last: last))
    }

    private static func wanted(_ body: [UInt8]) throws -> Wanted {
        let root = try? JSONDocument(input: body).root
        if let record = root?["record"]?.string, let classes = root?["classes"] {
            guard case .relative(let type, let id, nil) = ReferenceTarget(record) else {
                throw NodeError(
                    .badRequest, "record is not a valid reference", hint: "use the form Type/id")
            }
            let names = classes.elements.map { $0.string ?? "" }.sorted()
            guard classes.kind == .array, let choice = Choice<Sensitivity>(codes: names) else {
                let all = Sensitivity.allCases.map(\.rawValue).joined(separator: ", ")
                throw NodeError(
                    .badRequest, "classes is not a valid list of sensitivity classes",
                    hint: "valid classes: \(all)")
            }
            return .record(type: type, id: id, classes: choice)
        }
        if let after = root?["after"]?.string {
            guard let last = Identifier(hex: after) else {
                guard after.isEmpty else {
                    throw NodeError(
                        .badRequest, "after is not a valid cursor",
                        hint: "send `last` from the previous response, or an empty string to start")
                }
                return .all(after: nil)
            }
            return .all(after: last)
        }
        throw NodeError(
            .badRequest, "the body does not specify what to label",
            hint: #"send {"record": "Type/id", "classes": ["hiv"]}, or {"after": ""} for all"#)
    }

    /// GET /api/v1/labels/{type}/{id}: the history of a record's sensitivity labels.
    func labels() async throws -> Response {
        try requireNoQuery()
        var request = try reader.request
        request.purpose = .hoperat
        let (subject, changes) = try await node.access.labels(
            type: try call.resourceType(), id: try call.resourceID())
        try await node.access.log.keep(request, [AccessNote(.opening, of: subject, nil)])
        let labels = changes.map {
            LabelHistory.Change(
                version: Int($0.version), atMs: Int(clamping: $0.atMs), person: $0.person,
                transaction: $0.transaction, from: $0.from?.codes, to: $0.to.codes)
        }
        return try .json(encoding: LabelHistory(labels: labels))
    }
}

/// The records whose labels a request changed.
struct Relabelling: Codable {
    struct Change: Codable {
        let record: String
        let from, to: [String]
    }

    let relabelled: [Change]
    let last: Identifier?
}

/// The changes of a record's labels.
struct LabelHistory: Codable {
    struct Change: Codable {
        let version, atMs: Int
        let person: Identifier
        let transaction: Digest
        let from: [String]?
        let to: [String]
    }

    let labels: [Change]
}
