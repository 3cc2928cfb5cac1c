import CairnKit
import Terminology

/// A Questionnaire of which every rule can be honoured in a form.
struct Questionnaire {
    let row: VersionRow
    let json: JSONView
    let entryMode: EntryMode
    private(set) var items: [Item] = []
    /// By `linkId`, without their children.
    private var earlier: [String: Item] = [:]
    private var stepCount = 0

    /// More would not fit a drop-down list.
    private static let optionsMax = 300

    /// - Throws: `NodeError.unprocessable`, naming the item at fault.
    init(_ stored: StoredVersion, _ reader: RecordReader) async throws {
        row = stored.row
        json = try stored.parsed()
        entryMode = try EntryMode(of: json)
        let nowMs = Int64(clamping: reader.access.clock())
        guard json["status"]?.string == "active",
            json.period("effectivePeriod")?.contains(nowMs) != false
        else { throw json.unsupported("it is not active, or outside its effectivePeriod") }
        guard json["subjectType"] == nil || json.strings("subjectType").contains("Patient") else {
            throw json.unsupported("its subjectType is not Patient")
        }
        try json.requireKnownRules()
        items = try await read(json, isRepeated: false, reader)
        guard earlier.values.contains(where: \.isAsked) else {
            throw json.unsupported("it has no questions")
        }
        _ = try Sheet(items)
        _ = try ExtractionRule.all(in: json)
    }

    /// How a response names it.
    var canonical: String {
        json["url"]?.string.map { $0 + (json["version"]?.string.map { "|\($0)" } ?? "") }
            ?? row.reference
    }

    private mutating func read(_ parent: JSONView, isRepeated: Bool, _ reader: RecordReader)
        async throws -> [Item]
    {
        var items = [Item]()
        for json in parent.items("item") {
            var item = try Item(json, options: try await options(json, reader), earlier: earlier)
            guard earlier.updateValue(item, forKey: item.linkID) == nil else {
                throw json.unsupported("its linkId is used twice")
            }
            if item.formula != nil, isRepeated || item.repeats {
                throw json.unsupported("a calculated item cannot repeat")
            }
            try item.requireUsablePattern()
            // A repeating group is one step, and a text below a question is its help.
            let isHelp = !item.isAsked && earlier[parent["linkId"]?.string ?? ""]?.isAsked == true
            item.step = isRepeated || isHelp ? stepCount - 1 : stepCount
            if !isRepeated, item.isAsked || item.repeats {
                item.step = stepCount
                stepCount += 1
            }
            item.children = try await read(json, isRepeated: isRepeated || item.repeats, reader)
            if item.type != .group, item.repeats || item.formula != nil || item.type == .display,
                item.children.contains(where: { $0.type != .display })
            {
                throw json.unsupported("put the questions below it into a group of their own")
            }
            items.append(item)
        }
        return items
    }

    private func options(_ item: JSONView, _ reader: RecordReader) async throws -> [JSONView] {
        guard let name = item["answerValueSet"]?.string else { return item.items("answerOption") }
        guard let codings = try await DefinitionResolver(reader).codings(ofValueSet: name, in: json)
        else {
            throw item.unsupported("the value set \(name) is not stored with all its codes")
        }
        guard codings.count <= Self.optionsMax else {
            throw item.unsupported("its value set has more than \(Self.optionsMax) codes")
        }
        return try codings.map { try JSONObject(["valueCoding": $0]).parsed() }
    }
}

/// Accessors for a Questionnaire or one of its parts.
extension JSONView {
    static let core = "http://hl7.org/fhir/StructureDefinition/"
    static let sdc = "http://hl7.org/fhir/uv/sdc/StructureDefinition/sdc-questionnaire-"

    /// SDC's extensions that are honoured, or that only concern layout or prefilling.
    private static let knownSDC: Set<Substring> = [
        "calculatedExpression", "collapsible", "entryMode", "launchContext",
        "observation-extract-category",
        "observationExtract", "observationLinkPeriod", "openLabel", "shortText", "width",
    ]
    /// Other extensions that change which answers are valid, or what is asked.
    private static let unknownRules: Set<Substring> = [
        "cqf-library", "questionnaire-constraint", "questionnaire-signatureRequired",
        "questionnaire-unitValueSet", "targetConstraint",
    ]

    var title: String { self["title"]?.filled ?? self["name"]?.filled ?? "Questionnaire" }

    /// The security labels that pass on to what is made from it. A declassification does not.
    var labels: [JSONView] {
        self["meta"]?.items("security").filter { $0["code"]?.string != "DECLASSIFYLABEL" } ?? []
    }

    /// The value of an extension.
    func setting(_ url: String) -> JSONView? { extensions(url).first?.choiceValue?.value }

    func unsupported(_ reason: String) -> NodeError {
        let place = self["linkId"]?.string.map { "item \"\($0)\" of " } ?? ""
        return NodeError(
            .unprocessable, "\(place)this questionnaire cannot be used: \(reason)",
            hint: "ask whoever maintains the questionnaire to change it")
    }

    func requireKnownRules() throws {
        let parts = [self] + items("answerOption") + items("enableWhen") + items("initial")
        let rules = (parts + ["_text", "_required", "_readOnly", "_repeats"].flatMap(items))
            .flatMap { $0.items("extension") }.filter {
                let url = $0["url"]?.string ?? ""
                return url.hasPrefix(Self.sdc)
                    ? !Self.knownSDC.contains(url.trimmingPrefix(Self.sdc))
                    : Self.unknownRules.contains(url.trimmingPrefix(Self.core))
                        || $0["valueExpression"] != nil
            }
        if let rule = (rules + parts.flatMap { $0.items("modifierExtension") }).first {
            throw unsupported("the extension \(rule["url"]?.string ?? "") is not supported")
        }
    }
}
