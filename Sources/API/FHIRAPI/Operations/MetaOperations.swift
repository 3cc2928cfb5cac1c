import AccessAudit
import AccessPolicy
import Contracts
import FHIR
import FeatureKit
import HTTPKit
import HTTPTypes
import Identity
import LedgerCore
import NodeSupport
import RecordStore

/// `$meta`, `$meta-add` and `$meta-delete`. Versions never change, so a change is a new version.
extension FHIRHandler {
    static let metaEndpoints: [Endpoint] =
        [
            ("", "systemMeta", "in use"), ("/{type}", "typeMeta", "in use on a type"),
            ("/{type}/{id}", "meta", "of a resource"),
            ("/{type}/{id}/_history/{vid}", "versionMeta", "of a version"),
        ].flatMap { (path: String, name: String, whose: String) in
            Endpoint.fhirOperation(
                "/fhir\(path)/$meta", name: name,
                summary: "The profiles, security labels and tags \(whose)."
            ) { try await FHIRHandler(RouteContext($0, $1)).meta($2) }
        } + [metaChange("add", isAdding: true), metaChange("delete", isAdding: false)]

    /// Tries of a change while other writes come between its read and its write.
    private static let attemptsMax = 16

    private static func metaChange(_ verb: String, isAdding: Bool) -> Endpoint {
        Endpoint(
            .post, "/fhir/{type}/{id}/$meta-" + verb, name: verb + "Meta",
            permission: .roles(Permissions.authors.union([.privacyOfficer])),
            traits: [.forApplications, .onRecords, .waitsForFinal],
            documentation: .write(
                "\(isAdding ? "Adds" : "Removes") profiles, security labels and tags.",
                statuses: [200]),
            handler: Endpoint.operationHandler { handlers, call, body in
                let labels = try MetaLabels(try OperationInput(call, body: body))
                return try await FHIRHandler(RouteContext(handlers, call))
                    .change(labels, isAdding: isAdding)
            })
    }

    private func meta(_ input: OperationInput) async throws -> [UInt8] {
        try input.allow([])
        let type = call.arguments.isEmpty ? nil : try call.resourceType()
        guard let type, call.arguments.count > 1 else {
            return Self.answer(try MetaInventory(reader).meta(type: type))
        }
        return try Self.answer(
            of: try await reader.read(
                type: type, id: try call.resourceID(), version: call.arguments.dropFirst(2).first))
    }

    private func change(_ labels: MetaLabels, isAdding: Bool) async throws -> [UInt8] {
        let type = try call.resourceType()
        let id = try call.resourceID()
        guard !labels["security"].contains(where: { $0["code"]?.string == "DECLASSIFYLABEL" })
        else {
            throw NodeError(
                .unprocessable, "DECLASSIFYLABEL cannot be added or deleted by itself",
                hint: "a privacy officer deletes the label that no longer applies")
        }
        let isAuthor = try caller.roles.contains(where: Permissions.authors.contains)
        if try isOfficer, try sensitive(labels, within: nil).count == labels.count,
            try !isAuthor || reader.referenced(type: type, id: id) == nil
        {
            return try await changeUnread(type, id, labels, isAdding: isAdding)
        }
        guard isAuthor else {
            throw NodeError(
                .forbidden,
                "a privacy officer changes only sensitivity labels, and not by an application",
                hint: "tags, profiles and other labels need a role that writes records")
        }
        try await services.awaitAddenda(to: type)
        for _ in 0..<Self.attemptsMax {
            let stored = try await reader.read(type: type, id: id)
            try records.check(ifMatch: call.header(.ifMatch), stored.row)
            do {
                try await change(stored, labels, isAdding: isAdding)
            } catch let error as NodeError where error.code == .preconditionFailed { continue }
            // The author's own label may have hidden the record from them.
            guard try reader.referenced(type: type, id: id) != nil else {
                return Self.answer(isAdding ? labels.replacing(in: nil) : JSONObject())
            }
            return try Self.answer(of: try await reader.read(type: type, id: id))
        }
        throw LedgerProblem.error("version-conflict")
    }

    private func change(_ stored: StoredVersion, _ labels: MetaLabels, isAdding: Bool) async throws
    {
        let row = stored.row
        let former = stored.sidecar.sensitivity
        let own = MetaLabels(try Self.meta(of: stored))
        let absent = labels.removing(own.adding(try MetaLabels(former)))
        let lowering =
            isAdding ? MetaLabels(nil) : try sensitive(labels.removing(absent), within: former)
        guard try lowering.count == 0 || isOfficer else {
            throw NodeError(
                .forbidden, "only a privacy officer may remove a sensitivity label",
                hint: "ask one, who signs in directly; nothing was changed")
        }
        let lost = try classes(of: lowering["security"]).bits
        guard try classes(of: own.removing(labels)["security"]).bits & lost == 0 else {
            throw NodeError(
                .unprocessable,
                "another label of the resource stands for the same sensitivity class",
                hint: "delete them together; $meta lists them")
        }
        let next = isAdding ? own.adding(labels) : own.removing(labels.removing(lowering))
        if next.count != own.count {
            let patch = try ResourcePatch(
                body: next.mergePatch, mediaType: JSONMergePatch.mediaType)
            func write() async throws {
                _ = try await records.patch(
                    type: row.type, .id(row.fhirID), with: patch, ifMatch: row.etag,
                    try writeRequest())
            }
            // A record that predates a required profile can still be protected.
            let isProtection = isAdding && labels["security"].count == labels.count
            if isProtection { try await write() } else { try await services.withWriteRules(write) }
        }
        guard lowering.count > 0 else { return }
        let found = try node.access.labelled(row.type, row.fhirID)
        try await relabel(found, from: former, to: Choice(bits: former.bits & ~lost))
    }

    /// Relabels a record for an officer who may not read it. The response reveals only its
    /// sensitivity classes.
    private func changeUnread(
        _ type: String, _ id: String, _ labels: MetaLabels, isAdding: Bool
    ) async throws -> [UInt8] {
        let found = try node.access.labelled(type, id)
        try records.check(ifMatch: call.header(.ifMatch), found.row)
        let former = found.data.sensitivity
        let named = try classes(of: labels["security"]).bits
        let next = Choice<Sensitivity>(bits: isAdding ? former.bits | named : former.bits & ~named)
        try await relabel(found, from: former, to: next)
        return Self.answer(JSONObject(["security": next.securityLabels]))
    }

    /// As `cairn label set` does it.
    private func relabel(
        _ found: FoundRecord, from former: Choice<Sensitivity>, to next: Choice<Sensitivity>
    ) async throws {
        var request = try reader.request
        request.purpose = .hoperat
        try await node.access.log.keep(request, [AccessNote(.listing, of: found.data.subject, nil)])
        guard next != former else { return }
        _ = try await node.access.relabel(
            type: found.row.type, id: found.row.fhirID, from: former, to: next, by: request.caller)
    }

    /// No scope gives an application an officer's powers.
    private var isOfficer: Bool {
        get throws { try caller.holds(.privacyOfficer) && caller.scope == nil }
    }

    /// The security labels that denote one of the classes in `some`, or any class if that is `nil`.
    private func sensitive(_ labels: MetaLabels, within some: Choice<Sensitivity>?) throws
        -> MetaLabels
    {
        var result = MetaLabels(nil)
        result["security"] = try labels["security"].filter {
            try classes(of: [$0]).bits & (some?.bits ?? .max) != 0
        }
        return result
    }

    private func classes(of labels: [JSONView]) throws -> Choice<Sensitivity> {
        // A Patient is classified by codes alone.
        let holder = JSONObject([
            "resourceType": "Patient", "meta": JSONObject(["security": labels]),
        ])
        return Choice(
            names: SensitivityLabel(of: try holder.parsed(), by: records.sensitivity).codes)
    }

    private static func meta(of stored: StoredVersion) throws -> JSONView? {
        try JSONDocument(parsing: try ResourceResponse.json(stored)).root["meta"]
    }

    /// Includes the classes that the rules gave the version, which its content need not state.
    private static func answer(of stored: StoredVersion) throws -> [UInt8] {
        let meta = try meta(of: stored)
        let labels = MetaLabels(meta).adding(try MetaLabels(stored.sidecar.sensitivity))
        return answer(labels.replacing(in: meta))
    }

    private static func answer(_ meta: JSONObject) -> [UInt8] {
        JSONObject.parameters([.parameter("return", "valueMeta", meta)]).bytes
    }
}
