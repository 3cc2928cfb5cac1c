import CairnKit

/// `Claim/$submit`.
extension InsuranceHandler {
    func submit() async throws -> Response {
        let form = try call.fhirParameters().value("return")
        guard [nil, "bundle", "resource"].contains(form) else {
            throw OperationInput.malformed("return", expected: "bundle or resource")
        }
        return try await operation(taking: ["insurer", "return"]) { body, insurer in
            let responses = try await service.submitter.submit(
                reader, body: body, insurer: insurer, idempotencyKey: call.header(.idempotencyKey),
                base: call.serverBase
            ).map { try $0.claimResponse() }
            if form == "bundle" {
                let root = try JSONDocument(input: body).root
                let sent = ([root] + root.items("parameter").compactMap { $0["resource"] })
                    .first { $0.resourceType == "Bundle" }
                return try await bundle(of: responses, identifier: sent?["identifier"])
            }
            guard responses.count > 1 else { return responses.flatMap(\.bytes) }
            let entries = responses.map { JSONObject(["resource": $0]) }
            return JSONObject(["resourceType": "Bundle", "type": "collection", "entry": entries])
                .bytes
        }
    }

    /// The responses, then the readable records that they refer to.
    private func bundle(of responses: [JSONObject], identifier: JSONView?) async throws -> [UInt8] {
        var resources = try responses.map { try $0.parsed() }
        let cited = try Set(resources.flatMap(\.references)).sorted()
            .compactMap { text -> FoundRecord? in
                guard case .relative(let type, let id, _) = ReferenceTarget(text) else {
                    return nil
                }
                return try reader.referenced(type: type, id: id)
            }
        try await reader.scan(cited) { stored in
            resources.append(try stored.parsed())
            return true
        }
        let entries = resources.map { resource in
            JSONObject([
                "fullUrl": resource.typeAndID.map { "\(call.fhirBase)/\($0)" },
                "resource": resource,
            ])
        }
        return JSONObject([
            "resourceType": "Bundle", "identifier": identifier, "type": "collection",
            "timestamp": Instant.format(Int64(clamping: clock())), "entry": entries,
        ]).bytes
    }
}
