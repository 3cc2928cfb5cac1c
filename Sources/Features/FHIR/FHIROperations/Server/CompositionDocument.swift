import CairnKit

extension OperationHandler {
    /// `Composition/$document`: the Composition, all that it refers to, and what those resources
    /// refer to in turn unless it is another patient's.
    func document(_ input: OperationInput) async throws -> [UInt8] {
        let reader = try reader
        let composition = try await reader.read(type: "Composition", id: try compositionID(input))
        var set = RecordSet()
        try set.append(try Record(composition))
        var classes = composition.sidecar.sensitivity
        var followed = Set<String>()
        var listed = Set([composition.row])
        var subjects: Set<Identifier?> = [nil]
        var place = 0
        while place < set.records.count {
            var targets: [FoundRecord] = []
            for text in set.records[place].literalReferences where followed.insert(text).inserted {
                guard case .relative(let type, let id, let version) = ReferenceTarget(text) else {
                    continue
                }
                let found =
                    if let version {
                        try await reader.referenced(type: type, id: id, version: version)
                    } else {
                        try reader.referenced(type: type, id: id)
                    }
                if place == 0 {
                    guard let found else { throw Self.incomplete(text) }
                    subjects.insert(found.data.subject)
                }
                if let found, subjects.contains(found.data.subject),
                    listed.insert(found.row).inserted
                {
                    targets.append(found)
                }
            }
            try await reader.scan(targets) { stored in
                try set.append(try Record(stored))
                classes.bits |= stored.sidecar.sensitivity.bits
                return true
            }
            for target in targets { classes.bits |= target.data.sensitivity.bits }
            place += 1
        }
        try await set.reserve(reader)
        let entries = set.records.map {
            JSONObject(["fullUrl": "\(call.fhirBase)/\($0.row.reference)", "resource": $0.resource])
        }
        return JSONObject([
            "resourceType": "Bundle", "meta": JSONObject(["security": classes.securityLabels]),
            "identifier": JSONObject.identifier("urn:ietf:rfc:3986", RandomUUID.urn()),
            "type": "document", "timestamp": Instant.format(Int64(clamping: clock())),
            "entry": entries,
        ]).bytes
    }

    private func compositionID(_ input: OperationInput) throws -> String {
        try input.allow(call.arguments.isEmpty ? ["id", "persist"] : ["persist"])
        guard try input.flag("persist") != true else {
            throw NodeError(
                .badRequest, "$document does not store its result",
                hint: "leave persist out, and POST the document to /fhir/Bundle")
        }
        guard call.arguments.isEmpty else { return try call.resourceID(0) }
        let text = try input.text("id") ?? ""
        let id = String((call.serverBase?.resource(text) ?? text).trimmingPrefix("Composition/"))
        guard ReferenceTarget.isID(id) else {
            throw OperationInput.malformed("id", expected: "the id of a Composition on this server")
        }
        return id
    }

    /// The error is the same whether the target is unknown, deleted or hidden.
    private static func incomplete(_ reference: String) -> NodeError {
        NodeError(
            .unprocessable, "the document would be incomplete: \(reference) was not found",
            hint: "search for the Composition with _include=* to get the rest")
    }
}

extension Record {
    /// References inside a stored Bundle point to its own entries.
    fileprivate var literalReferences: [String] {
        guard row.type != "Bundle" else { return [] }
        return ReferenceFinder.references(in: resource).filter { $0.kind == .reference }.map(\.text)
    }
}
