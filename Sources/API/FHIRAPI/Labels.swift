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
extension Handlers {
    /// A privacy officer's request: label one record by hand, or reapply the rules to a batch of
    /// patients.
    private enum Wanted: Sendable {
        case record(type: String, id: String, classes: Choice<Sensitivity>)
        case all(after: Identifier?)
    }

    /// POST /api/v1/labels. The record is named in the body, because URLs get logged.
    func relabel(_ call: Call) async throws -> Response {
        try requireNoQuery(call)
        var request = try reader(call).request
        request.purpose = .hoperat
        let wanted = try await call.body.collect(
            limitBytes: GatewayLimits.labelBodyBytesMax
        ) { try Handlers.wanted($0) }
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
        var writer = JSONWriter(capacityBytes: 4_096)
        writer.beginObject()
        writer.key("relabelled")
        writer.beginArray()
        for one in changed {
            writer.beginObject()
            writer.member("record", one.reference)
            write("from", one.from, to: &writer)
            write("to", one.to, to: &writer)
            writer.endObject()
        }
        writer.endArray()
        if let last { writer.member("last", "\(last)") }
        writer.endObject()
        return Response.json(writer.bytes, isFHIR: false)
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
    func labels(_ call: Call) async throws -> Response {
        try requireNoQuery(call)
        var request = try reader(call).request
        request.purpose = .hoperat
        let (subject, changes) = try await node.access.labels(
            type: try call.resourceType(), id: try call.resourceID())
        try await node.access.log.keep(request, [AccessNote(.opening, of: subject, nil)])
        var writer = JSONWriter(capacityBytes: 1_024)
        writer.beginObject()
        writer.key("labels")
        writer.beginArray()
        for change in changes {
            writer.beginObject()
            writer.key("version")
            writer.integer(Int(change.version))
            writer.key("atMs")
            writer.integer(Int(clamping: change.atMs))
            writer.member("person", "\(change.person)")
            writer.member("transaction", "\(change.transaction)")
            if let from = change.from { write("from", from, to: &writer) }
            write("to", change.to, to: &writer)
            writer.endObject()
        }
        writer.endArray()
        writer.endObject()
        return Response.json(writer.bytes, isFHIR: false)
    }

    private func write(
        _ name: String, _ classes: Choice<Sensitivity>, to writer: inout JSONWriter
    ) {
        writer.key(name)
        writer.beginArray()
        for code in classes.codes { writer.string(code) }
        writer.endArray()
    }
}
