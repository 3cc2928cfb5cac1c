import CairnKit

/// The repeat check as a CDS Hooks 2.0 service. It reads this node's records as the caller, and so
/// uses neither `fhirServer` nor `prefetch`.
extension OrderHandler {
    private static let service = "repeat-orders"

    /// The response to discovery, which needs no caller.
    static func cdsServices() -> Response {
        let service = JSONObject([
            "hook": OrderSignRequest.hook, "id": Self.service, "title": "Repeat orders",
            "description": "Shows a recent result or an open order of the same test or image, "
                + "from any member that shares it with the caller.",
            "usageRequirements":
                "Authenticate as for this node's FHIR API, and use its Patient ids.",
        ])
        return .json(JSONObject(["services": [service]]).bytes, isFHIR: false)
    }

    func cdsService() async throws -> Response {
        try requireNoQuery()
        guard call.argument(0) == Self.service else {
            throw NodeError(.notFound, "there is no such CDS service", hint: "see /cds-services")
        }
        guard
            call.header(.contentType).flatMap({ MediaRange.list($0).first })?.type
                == APIOperation.json
        else {
            throw NodeError(
                .unsupportedMediaType, "the body must be JSON",
                hint: "send Content-Type: \(APIOperation.json)")
        }
        let body = try await call.body.collect(limitBytes: OrderSignRequest.bodyBytesMax) { $0 }
        let cards = try await cards(try OrderSignRequest(body, catalogue), call.origin)
        // Unlike any other array, this one is required even when it is empty.
        return .json(JSONObject(["cards": JSONValue.keeping(cards)]).bytes, isFHIR: false)
    }

    /// The specification allows fewer than 140.
    private static let summaryCharactersMax = 139
    private static let overrideReasons = [
        ("condition-changed", "The patient's condition has changed"),
        ("monitoring", "Monitoring of treatment"),
        ("result-unreliable", "The earlier result is unreliable"),
    ]

    private func cards(_ request: OrderSignRequest, _ origin: String) async throws
        -> [JSONObject]
    {
        // With fewer scopes nothing would be found, which reads as "no repeat".
        for type in ResultPart.types + ["ServiceRequest"]
        where caller.scope?.allows(type, .search, matches: { _ in true }) == false {
            throw NodeError.insufficientScope(
                "the application may not search for \(type)",
                hint: "it needs read and search scopes for Patient, ServiceRequest, "
                    + "DiagnosticReport and Observation")
        }
        guard let patient = try reader.referenced(type: "Patient", id: request.patientID) else {
            reader.noteAbsence()
            throw NodeError(
                .preconditionFailed, "context.patientId names no Patient that you may read",
                hint: "use the id of a Patient on this server")
        }
        var cards = [JSONObject]()
        for (id, test) in request.drafts {
            let repeats = try await RepeatCheck(
                test, patient: request.patientID, reader, except: id)
            guard !repeats.isEmpty else { continue }
            var card = try await card(test, repeats)
            if let id {
                let removal = JSONObject([
                    "type": "delete", "description": "Remove the draft order",
                    "resourceId": "ServiceRequest/\(id)",
                ])
                card.add(
                    "suggestions",
                    [JSONObject(["label": "Do not repeat it", "actions": [removal]])])
                card.add("selectionBehavior", "at-most-one")
            }
            let path =
                repeats.results.first.map {
                    "/patients/\(request.patientID)#\($0.part.stored.row.reference)"
                } ?? repeats.orders.first?.path ?? ""
            let link = JSONObject([
                "label": "Open in Cairn", "url": origin + path, "type": "absolute",
            ])
            card.add("links", [link])
            cards.append(card)
        }
        let gaps = request.drafts.isEmpty ? [] : try await gaps(about: patient.row.record)
        if !gaps.isEmpty {
            cards.append(OrderHandler.card("Earlier results may be missing", "info", gaps))
        }
        return cards
    }

    private func card(_ test: RequestedTest, _ repeats: RepeatCheck) async throws -> JSONObject {
        var lines = repeats.results.map { earlier in
            let findings = (earlier.values + [earlier.part]).compactMap { part in
                part.finding.map { finding in
                    let flag = part.flag.flatMap { $0 == .normal ? nil : " (\($0.display))" }
                    return (part.isReport ? "" : "\(part.title) ") + finding + (flag ?? "")
                }
            }
            let member = name(ofMember: earlier.part.stored.sidecar.origin?.custodian)
            return "\(FHIRTime.day(earlier.atMs)), \(member), \(earlier.part.status): "
                + findings.joined(separator: "; ")
        }
        for order in repeats.orders {
            lines.append(
                "\(order.title), ordered on \(FHIRTime.day(order.orderedMs)) by "
                    + "\(try await requesterLabel(of: order)): \(order.status)")
        }
        let state =
            repeats.results.first.map { "Done \(age($0.atMs))" } ?? "Already ordered"
        let reasons = Self.overrideReasons.map {
            JSONObject.coding("urn:cairn:repeat-reason", $0, $1)
        }
        return Self.card("\(state): \(test.name)", "warning", lines).adding([
            "overrideReasons": reasons
        ])
    }

    private static func card(_ summary: String, _ indicator: String, _ lines: [String])
        -> JSONObject
    {
        // Clients count UTF-16 units.
        var short = String(summary.prefix(summaryCharactersMax))
        while short.utf16.count > summaryCharactersMax { short.removeLast() }
        return JSONObject([
            "summary": short, "indicator": indicator,
            "detail": lines.map { "- " + markdown(escaping: $0) }.joined(separator: "\n"),
            "source": JSONObject(["label": "Cairn"]),
        ])
    }

    /// A card's detail is Markdown, in which a record's text must stay text.
    private static func markdown(escaping text: String) -> String {
        var escaped = String.UnicodeScalarView()
        for scalar in text.unicodeScalars {
            if "\\`*_[]<>&~|#!@".unicodeScalars.contains(scalar) { escaped.append("\\") }
            escaped.append(scalar.value < 0x20 ? " " : scalar)
        }
        return String(escaped)
    }
}
