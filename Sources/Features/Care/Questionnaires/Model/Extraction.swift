import CairnKit
import Profiles

/// What SDC's observation-based extraction makes of one item's answers.
struct ExtractionRule {
    let item: JSONView
    /// Empty if nothing is extracted.
    let codes: [JSONView]
    let categories: [JSONView]
    /// Whether they are components of the Observation of the item above.
    let isComponent: Bool
    /// Whether they are members of the panel of the item above, if it has one.
    let isMember: Bool
    /// Whether they are derived from the Observation of the item above, if it has one.
    let isDerived: Bool

    private static let url = JSONView.sdc + "observationExtract"

    /// By `linkId`.
    static func all(in questionnaire: JSONView) throws -> [String: ExtractionRule] {
        var rules = [String: ExtractionRule]()
        func visit(_ item: JSONView, _ parent: ExtractionRule?, isOn: Bool) throws {
            for name in [
                "itemExtractionContext", "targetStructureMap", "definitionExtract",
                "templateExtract",
            ]
            where !item.extensions(JSONView.sdc + name).isEmpty {
                throw item.unsupported("extraction by \(name) is not supported")
            }
            let mode = item.setting(url)?.scalarText
            guard
                [nil, "true", "false", "component", "member", "derived", "independent"].contains(
                    mode),
                mode != "component"
                    || parent?.codes.isEmpty == false && parent?.isComponent == false
            else { throw item.unsupported("observationExtract cannot be \(mode ?? "") here") }
            let isOn = mode.map { $0 != "false" } ?? isOn
            let coded = parent == nil ? [] : item.items("code")
            if isOn, mode != nil, coded.isEmpty, item["item"] == nil {
                throw item.unsupported("it has observationExtract, but no code")
            }
            let marked = coded.filter { $0.setting(url)?.bool == true }
            let own = item.extensions(JSONView.sdc + "observation-extract-category")
                .compactMap { $0["valueCodeableConcept"] }
            // FHIR's profile of a blood pressure demands components.
            let isPressure = parent?.codes.contains { $0["code"]?.string == "85354-9" } == true
            let rule = ExtractionRule(
                item: item,
                codes: marked.isEmpty ? coded.filter { isOn && $0.setting(url) == nil } : marked,
                categories: own.isEmpty ? parent?.categories ?? [] : own,
                isComponent: mode == "component" || isPressure && mode ?? "true" == "true",
                isMember: mode == "member"
                    || !["independent", "derived"].contains(mode) && parent?.isGroup == true,
                isDerived: mode == "derived")
            if let id = item["linkId"]?.string, rules.updateValue(rule, forKey: id) != nil {
                throw item.unsupported("its linkId is used twice")
            }
            for child in item.items("item") { try visit(child, rule, isOn: isOn) }
        }
        try visit(questionnaire, nil, isOn: false)
        return rules
    }

    var isGroup: Bool { item["type"]?.string == "group" }

    /// The stated ones, and the one that R4 requires of a vital sign; otherwise `survey`.
    var allCategories: [JSONObject] {
        let system = "http://terminology.hl7.org/CodeSystem/observation-category"
        var all = categories.map { JSONObject(copying: $0) }
        if codes.contains(where: VitalSignProfiles.includes),
            !categories.contains(where: { $0.hasCode(["vital-signs"]) })
        {
            all.append(.concept(system, "vital-signs"))
        }
        return all.isEmpty ? [.concept(system, "survey")] : all
    }

    /// `code`, and the `value[x]` of an answer.
    func members(_ answer: JSONView) throws -> JSONObject {
        let code = JSONObject([
            "coding": codes.map { JSONObject(copying: $0, without: ["extension"]) },
            "text": codes.first?["display"] ?? item["text"],
        ])
        var members = JSONObject(["code": code])
        guard let (element, value) = answer.choiceValue else { return members }
        let options = item.extensions(JSONView.core + "questionnaire-unitOption")
        let fixed = item.setting(JSONView.core + "questionnaire-unit")
        let unit = fixed ?? options.first?["valueCoding"]
        switch element {
        case "valueInteger" where unit != nil, "valueDecimal":
            guard fixed != nil || options.count < 2 else {
                throw item.unsupported("only a quantity can have several units")
            }
            members.add("valueQuantity", JSONObject.measure(value, in: unit))
        case "valueCoding": members.add("valueCodeableConcept", JSONObject(["coding": [value]]))
        case "valueDate": members.add("valueDateTime", value)
        case "valueUri": members.add("valueString", value)
        case "valueAttachment", "valueReference":
            throw item.unsupported("an Observation cannot have a \(element)")
        default: members.add(element, value)
        }
        return members
    }
}

/// The Observations of one QuestionnaireResponse whose answers were checked.
struct Extraction {
    /// `key` is the same whenever this answer is extracted.
    private(set) var observations: [(key: String, url: String, members: JSONObject)] = []
    private let rules: [String: ExtractionRule]
    private let common: JSONObject
    /// References to the response.
    private let sources: [JSONObject]
    private var counts = [String: Int]()

    /// Bounds the work of one request.
    static let observationsMax = 1_000

    /// - Parameter reference: of the response, if it has one.
    init(_ response: JSONView, reference: String?, _ questionnaire: JSONView) throws {
        rules = try ExtractionRule.all(in: questionnaire)
        let informant = response["source"] ?? response["author"]
        let isReported = informant.map(Self.isLayperson) == true
        common = JSONObject([
            "meta": JSONObject([
                "security": response.labels,
                "tag": isReported ? [Reading.patientReportedTag] : nil,
            ]),
            "status": response["status"]?.string == "amended" ? "amended" : "final",
            "basedOn": response["basedOn"],
            "partOf": response.references("partOf").filter { $0.id(ofType: "Procedure") != nil }
                .map(\.json),
            "subject": response["subject"], "encounter": response["encounter"],
            "effectiveDateTime": response["authored"],
            "performer": (isReported ? informant : response["author"]).map { [$0] },
        ])
        sources = reference.map { [.reference($0)] } ?? []
        _ = try visit(response.items("item"))
    }

    var hasRules: Bool { rules.values.contains { !$0.codes.isEmpty } }

    /// Whether a Reference is to a patient or somebody close to them.
    static func isLayperson(_ reference: JSONView) -> Bool {
        let type = reference["reference"]?.string ?? "\(reference["type"]?.string ?? "")/"
        return type.contains(/(^|\/)(Patient|RelatedPerson)[\/?]/)
    }

    /// A `fullUrl` that is not random, so that a repeated submission is the same request.
    static func url(_ number: Int) -> String {
        "urn:uuid:00000000-0000-4000-8000-\(100_000_000_000 + number)"
    }

    /// - Returns: what the items add to the Observation above them.
    private mutating func visit(_ items: [JSONView]) throws
        -> (components: [JSONObject], members: [JSONObject], derived: [Int])
    {
        var components = [JSONObject]()
        var references = [JSONObject]()
        var derived = [Int]()
        for item in items {
            let id = item["linkId"]?.string ?? ""
            guard let rule = rules[id] else { continue }
            // A group has no answers, and some senders nest items beside a question's.
            for holder in item.items("answer") + [item] {
                let below = try visit(holder.items("item"))
                guard !rule.codes.isEmpty,
                    holder.choiceValue != nil || !(below.components + below.members).isEmpty
                        || rule.isGroup && !below.derived.isEmpty
                else {
                    references += below.members
                    if rule.codes.isEmpty { derived += below.derived }
                    continue
                }
                var members = try rule.members(holder)
                if rule.isComponent {
                    components.append(members)
                    continue
                }
                guard observations.count < Self.observationsMax else {
                    throw NodeError(
                        .unprocessable,
                        "the response is beyond the limit of \(Self.observationsMax) answers")
                }
                members = members.adding([
                    "category": rule.allCategories,
                    "derivedFrom": sources,
                    "component": below.components, "hasMember": below.members,
                ])
                members.add(contentsOf: common)
                counts[id, default: 0] += 1
                let url = Self.url(observations.count + 1)
                for place in below.derived {
                    observations[place].members["derivedFrom"] =
                        (sources + [.reference(url)]).jsonValue
                }
                if rule.isDerived { derived.append(observations.count) }
                observations.append(("\(id)/\(counts[id, default: 0])", url, members))
                if rule.isMember { references.append(.reference(url)) }
            }
        }
        return (components, references, derived)
    }
}
