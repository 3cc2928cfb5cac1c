import CairnKit

/// A standard field that queries compare with a list of values.
struct EventField: Sendable {
    enum Kind: Sendable {
        case text
        /// Equal as URN and as Digital Link.
        case identifier
        case term(Vocabulary)
    }

    let paths: [[String]]
    let kind: Kind
    /// The search parameter under which the field is indexed; `nil` if events are only filtered by
    /// it.
    let parameter: String?

    /// - Parameter paths: separated by blanks, each of keys separated by dots.
    private init(_ paths: String, _ kind: Kind = .text, index parameter: String? = nil) {
        self.paths = paths.split(separator: " ").map { $0.split(separator: ".").map(String.init) }
        self.kind = kind
        self.parameter = parameter
    }

    func texts(in event: JSONView) -> [String] {
        var texts: [String] = []
        for path in paths { texts += event.values(at: path).compactMap(\.scalarText) }
        return texts
    }

    /// The form in which values are compared.
    func normal(_ text: String) -> String {
        switch kind {
        case .text: text
        case .identifier: GS1Key.text(text)
        case .term(let vocabulary): vocabulary.shortName(text)
        }
    }

    static let quantityLists = [
        "quantityList", "childQuantityList", "inputQuantityList", "outputQuantityList",
    ]
    private static let instances = "epcList childEPCs parentID inputEPCList outputEPCList"
    private static let classes = quantityLists.map { $0 + ".epcClass" }.joined(separator: " ")

    private static func epcs(_ paths: String) -> EventField {
        EventField(paths, .identifier, index: "epc")
    }

    /// Every object or class that an event names.
    static let anyObject = epcs("\(instances) \(classes)")
    static let transaction = EventField(
        "bizTransactionList.bizTransaction", .identifier, index: "bizTransaction")
    static let source = EventField("sourceList.source", .identifier, index: "source")
    static let destination = EventField(
        "destinationList.destination", .identifier, index: "destination")
    /// Its value is never sought: it marks the batches with an error declaration.
    static let declaration = EventField("errorDeclaration.declarationTime", index: "declaration")

    /// By query parameter.
    private static let common: [(String, EventField)] = [
        ("eventType", EventField("type", index: "type")),
        ("EQ_eventID", EventField("eventID", index: "eventID")),
        ("EQ_bizStep", EventField("bizStep", .term(.bizStep), index: "bizStep")),
        ("EQ_disposition", EventField("disposition", .term(.disposition), index: "disposition")),
        ("EQ_readPoint", EventField("readPoint.id", .identifier, index: "readPoint")),
        ("EQ_bizLocation", EventField("bizLocation.id", .identifier, index: "bizLocation")),
        ("EQ_transformationID", EventField("transformationID", index: "transformationID")),
        ("EQ_bizTransaction", transaction), ("EQ_source", source), ("EQ_destination", destination),
        ("EQ_type", EventField("\(report).type", .term(.measurement), index: "measurement")),
    ]

    static let indexed = common.map(\.1) + [anyObject, declaration]

    static let report = "sensorElementList.sensorReport"
    static let metadata = "sensorElementList.sensorMetadata"

    /// By query parameter.
    static let named: [String: EventField] = {
        var fields: [String: EventField] = [
            "MATCH_epc": epcs("epcList childEPCs"), "MATCH_parentID": epcs("parentID"),
            "MATCH_inputEPC": epcs("inputEPCList"), "MATCH_outputEPC": epcs("outputEPCList"),
            "MATCH_anyEPC": epcs(instances), "MATCH_anyEPCClass": epcs(classes),
            "MATCH_epcClass": epcs("quantityList.epcClass childQuantityList.epcClass"),
            "MATCH_inputEPCClass": epcs("inputQuantityList.epcClass"),
            "MATCH_outputEPCClass": epcs("outputQuantityList.epcClass"),
            "EQ_action": EventField("action"),
            "EQ_errorReason": EventField("errorDeclaration.reason", .term(.errorReason)),
            "EQ_correctiveEventID": EventField("errorDeclaration.correctiveEventIDs"),
            "EQ_exception": EventField("\(report).exception", .term(.alert)),
            "EQ_component": EventField("\(report).component", .term(.component)),
        ]
        for list in ["set", "unset"] {
            let field = EventField("persistentDisposition.\(list)", .term(.disposition))
            fields["EQ_persistentDisposition_\(list)"] = field
            fields["EQ_\(list)PersistentDisposition"] = field
        }
        for (name, field) in common { fields[name] = field }
        for name in ["deviceID", "deviceMetadata", "rawData", "dataProcessingMethod", "bizRules"] {
            fields["EQ_" + name] = EventField("\(report).\(name) \(metadata).\(name)", .identifier)
        }
        let ofReports = [
            "microorganism", "chemicalSubstance", "coordinateReferenceSystem", "stringValue",
            "booleanValue", "hexBinaryValue", "uriValue", "uom",
        ]
        for name in ofReports { fields["EQ_" + name] = EventField("\(report).\(name)") }
        return fields
    }()
}
