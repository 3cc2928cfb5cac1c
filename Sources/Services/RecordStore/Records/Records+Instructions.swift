import FHIR
import LedgerCore
import NodeSupport

/// What a request may ask for beside its writes.
extension Records {
    /// The write of the request's Provenance; `nil` if it has none, or writes nothing.
    func provenance(of writes: [PlannedWrite], _ planner: Planner) async throws -> PlannedWrite? {
        guard let sent = planner.request.provenance else { return nil }
        guard planner.request.stamp == nil, writes.count < WireLimit.writesPerIntent else {
            throw NodeError(
                .badRequest, "X-Provenance cannot be added to a stamped request or a full bundle",
                hint: "send the Provenance as an entry of a transaction")
        }
        let rows = writes.filter { $0.satisfiedBy == nil }.map(\.row)
        guard !rows.isEmpty else { return nil }
        let targets = rows.map { JSONObject.reference("\($0.reference)/_history/\($0.version)") }
        let resource = try sent.setting([
            "target": targets.map(\.jsonValue) + sent.items("target").map(\.jsonValue)
        ]).parsed()
        var planner = planner
        planner.together.formUnion(rows.map(\.reference))
        do {
            try planner.validate(resource, type: "Provenance")
        } catch let error as NodeError {
            throw NodeError(
                error.code, "X-Provenance: \(error.message)", hint: error.hint, issues: error.issues
            )
        }
        let target = try planner.createTarget(
            type: "Provenance", ifNoneExist: nil, position: writes.count)
        return try await plan(target, resource, planner)
    }

    /// The current version, if an update would only repeat it. It is read as the author, so that
    /// the answer reveals nothing that a read would not.
    func version(repeatedBy write: PlannedWrite, _ request: WriteRequest) async throws
        -> VersionRow?
    {
        guard write.previous > 0, write.sidecar.form == .fhirJSON,
            let stored = try? await read(write.row.type, write.row.fhirID, nil, request.reader),
            stored.row.version == write.previous, stored.sidecar.form == .fhirJSON
        else { return nil }
        func content(_ resource: JSONView) -> JSONValue {
            var value = JSONValue(copying: resource)
            value["meta"]?["versionId"] = nil
            value["meta"]?["lastUpdated"] = nil
            return value
        }
        let sent = try JSONDocument(parsing: try write.sidecar.served(write.content)).root
        return try content(sent) == content(stored.parsed()) ? stored.row : nil
    }
}
