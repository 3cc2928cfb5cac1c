import CairnKit

/// The rules of the JSON schema of EPCIS 2.0. What passes them can be returned in a valid response.
enum EventSchema {
    /// Checks an event and returns its stored form: compact, and without the sender's `recordTime`.
    static func stored(_ event: JSONView) throws(Violation) -> [UInt8] {
        guard event.kind == .object else { throw Violation("expected an event, as an object") }
        guard let type = event["type"] else { throw Violation("type is missing") }
        guard let shape = events[type.string ?? ""] ?? (URIText.isValid(type.utf8) ? extended : nil)
        else {
            throw Violation("expected one of \(events.keys.sorted().joined(separator: ", "))")
                .within("type")
        }
        var writer = JSONWriter(capacityBytes: event.range.count)
        try shape.copy(event, to: &writer)
        _ = try LinkedDataContext(event["@context"])
        try requireSubject(event, type: type.string ?? "")
        return writer.bytes
    }

    /// Checks all of a document but its events and its context.
    static func checkEnvelope(_ root: JSONView, isQueryResult: Bool) throws(Violation) {
        var unused = JSONWriter()
        try (isQueryResult ? queryDocument : document).copy(root, to: &unused)
    }

    /// The rules that span several fields.
    private static func requireSubject(_ event: JSONView, type: String) throws(Violation) {
        func has(_ names: String...) -> Bool { names.contains { event[$0]?.hasElements == true } }
        if let change = event["persistentDisposition"], change["set"] ?? change["unset"] == nil {
            throw Violation("expected set or unset").within("persistentDisposition")
        }
        let action = event["action"]?.string
        switch type {
        case "ObjectEvent":
            let isReading = has("sensorElementList") && event["readPoint"] != nil
            guard event["epcList"] != nil || has("quantityList") || isReading else {
                throw Violation(
                    "expected an epcList, a quantityList, or a sensorElementList with a readPoint")
            }
            guard event["ilmd"] == nil || action == "ADD" else {
                throw Violation("ilmd is allowed only where the action is ADD")
            }
        case "AggregationEvent", "AssociationEvent":
            guard has("childEPCs", "childQuantityList") || action == "DELETE" else {
                throw Violation(
                    "expected childEPCs or a childQuantityList unless the action is DELETE")
            }
        case "TransactionEvent":
            guard event["epcList"] != nil || has("quantityList") || action == "DELETE" else {
                throw Violation("expected an epcList or a quantityList unless the action is DELETE")
            }
        case "TransformationEvent":
            let input = has("inputEPCList", "inputQuantityList")
            let output = has("outputEPCList", "outputQuantityList")
            guard input && output || (input || output) && event["transformationID"] != nil else {
                throw Violation("expected inputs and outputs, or either with a transformationID")
            }
        default: return
        }
    }

    // MARK: Events

    private static let events: [String: Shape] = [
        "ObjectEvent": event(
            ["action"],
            [
                "action": action, "epcList": epcs, "quantityList": quantities,
                "persistentDisposition": persistentDisposition, "ilmd": .object([:]),
            ]),
        "AggregationEvent": event(["action"], containment),
        "AssociationEvent": event(["action", "parentID"], containment),
        "TransactionEvent": event(
            ["action", "bizTransactionList"],
            [
                "action": action, "parentID": .uri, "epcList": .list(.uri),
                "quantityList": quantities,
                "bizTransactionList": .list(transaction, isNonEmpty: true),
            ]),
        "TransformationEvent": event(
            [],
            [
                "inputEPCList": epcs, "inputQuantityList": quantities, "outputEPCList": epcs,
                "outputQuantityList": quantities, "transformationID": .uri,
                "persistentDisposition": persistentDisposition, "ilmd": .object([:]),
            ]),
    ]

    /// An event type that is named by a URI.
    private static let extended = Shape.object(common, required: times, others: .any)

    private static func event(_ required: [String], _ own: [String: Shape]) -> Shape {
        .object(
            [common, business].reduce(own) { $0.merging($1) { first, _ in first } },
            required: times + required)
    }

    private static let times = ["eventTime", "eventTimeZoneOffset"]

    private static let common: [String: Shape] = [
        "@context": .anything, "type": .anything, "eventTime": .time, "recordTime": .dropped,
        "eventTimeZoneOffset": .text("an offset from -14:00 to +14:00", { isOffset($0) }),
        "eventID": .uri, "certificationInfo": .oneOrMore(.uri),
        "errorDeclaration": .object(
            [
                "declarationTime": .time, "reason": .term(.errorReason),
                "correctiveEventIDs": .list(.uri),
            ], required: ["declarationTime"]),
    ]

    private static let business: [String: Shape] = [
        "bizStep": .term(.bizStep), "disposition": .term(.disposition), "readPoint": location,
        "bizLocation": location, "bizTransactionList": .list(transaction),
        "sourceList": parties("source"), "destinationList": parties("destination"),
        "sensorElementList": .list(
            .object(
                [
                    "sensorMetadata": sensor(["startTime": .time, "endTime": .time]),
                    "sensorReport": .list(report, isNonEmpty: true),
                ], required: ["sensorReport"])),
    ]

    private static let containment: [String: Shape] = [
        "action": action, "parentID": .uri, "childEPCs": .list(.uri),
        "childQuantityList": quantities,
    ]

    // MARK: Parts of events

    static let actions = ["ADD", "OBSERVE", "DELETE"]

    private static let action = Shape.text("ADD, OBSERVE or DELETE") { text in
        actions.contains { $0.utf8.elementsEqual(text) }
    }
    private static let string = Shape.text("a string") { _ in true }
    private static let epcs = Shape.list(.uri, isUnique: true)
    private static let location = Shape.object(["id": .uri], required: ["id"], others: .any)
    private static let unit = Shape.text("a UN/ECE unit code, such as KGM") { isUnit($0) }
    private static let quantities = Shape.list(
        .object(
            ["epcClass": .uri, "quantity": .number, "uom": unit], required: ["epcClass"],
            others: .refused))
    private static let transaction = Shape.object(
        ["type": .term(.transactionType), "bizTransaction": .uri], required: ["bizTransaction"],
        others: .refused)
    private static let dispositions = Shape.list(
        .term(.disposition), isNonEmpty: true, isUnique: true)
    private static let persistentDisposition = Shape.object(
        ["set": dispositions, "unset": dispositions], others: .refused)

    private static let report = sensor(
        [
            "type": .term(.measurement), "exception": .term(.alert), "microorganism": .uri,
            "chemicalSubstance": .uri, "coordinateReferenceSystem": .uri,
            "component": .term(.component), "stringValue": string, "booleanValue": .boolean,
            "hexBinaryValue": .text("hexadecimal digits") {
                !$0.isEmpty && $0.allSatisfy(URIText.isHex)
            },
            "uriValue": .uri, "value": .number, "minValue": .number, "maxValue": .number,
            "meanValue": .number, "sDev": .number, "percRank": .number, "percValue": .number,
            "uom": string,
        ], required: ["type"])

    private static func sensor(_ own: [String: Shape], required: [String] = []) -> Shape {
        let shared: [String: Shape] = [
            "time": .time, "deviceID": .uri, "deviceMetadata": .uri, "rawData": .uri,
            "dataProcessingMethod": .uri, "bizRules": .uri,
        ]
        return .object(own.merging(shared) { first, _ in first }, required: required)
    }

    private static func parties(_ role: String) -> Shape {
        .list(
            .object(
                ["type": .term(.partyType), role: .uri], required: ["type", role], others: .refused)
        )
    }

    static func isUnit(_ text: some Collection<UInt8>) -> Bool {
        (2...3).contains(text.count)
            && text.allSatisfy { URIText.isDigit($0) || (0x41...0x5a).contains($0) }
    }

    private static func isOffset(_ text: ArraySlice<UInt8>) -> Bool {
        let bytes = Array(text)
        guard bytes.count == 6, "+-".utf8.contains(bytes[0]), bytes[3] == UInt8(ascii: ":"),
            [1, 2, 4, 5].allSatisfy({ URIText.isDigit(bytes[$0]) })
        else { return false }
        return bytes[4] < UInt8(ascii: "6") && !"14:00".utf8.lexicographicallyPrecedes(bytes[1...])
    }

    // MARK: Documents

    private static let eventList = Shape.object(
        ["eventList": .dropped], required: ["eventList"], others: .any)

    private static let envelope: [String: Shape] = [
        "@context": .dropped, "id": .uri, "type": string, "creationDate": .time,
        "schemaVersion": .text("a version, such as \"2.0\"") { text in
            text.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
                .allSatisfy { !$0.isEmpty && $0.allSatisfy(URIText.isDigit) }
        },
    ]

    private static let document = Shape.object(
        envelope.merging([
            "instanceIdentifier": string, "sender": string, "receiver": string,
            "epcisHeader": .object(["epcisMasterData": .dropped]), "epcisBody": eventList,
        ]) { first, _ in first },
        required: ["@context", "schemaVersion", "creationDate", "epcisBody"])

    private static let queryDocument = Shape.object(
        envelope.merging(["epcisBody": queryBody]) { first, _ in first },
        required: ["@context", "epcisBody"])

    private static let queryBody = Shape.object(
        [
            "queryResults": .object(
                ["queryName": string, "subscriptionID": string, "resultsBody": eventList],
                required: ["resultsBody"])
        ], required: ["queryResults"])
}
