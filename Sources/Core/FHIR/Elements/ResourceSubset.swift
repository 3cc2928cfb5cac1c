/// The part of a resource that `_summary` or `_elements` asks for.
///
/// What is kept is copied byte for byte, and the result is tagged SUBSETTED.
package enum ResourceSubset: Sendable, Equatable {
    /// `_summary=true`: the summary, mandatory and modifier elements, at every level.
    case summary
    /// `_summary=text`: the narrative and the mandatory top-level elements.
    case text
    /// `_summary=data`: everything but the narrative.
    case data
    /// Everything, for a resource that is incomplete already.
    case whole
    /// `_elements`: the named, mandatory and modifier top-level elements.
    ///
    /// Holds name symbols by resource type; the key "" applies to any type.
    case elements([String: Set<UInt16>])

    /// The names of the two parameters.
    package static let parameterNames: Set<String> = ["_summary", "_elements"]

    /// The subset for parsed parameters; `nil` for whole resources. `_elements` takes precedence.
    ///
    /// - Parameter elements: a choice is named `value`, `value[x]` or, for one of its types,
    ///   `valueQuantity`. A name may follow its resource type, and a longer path selects the whole
    ///   top-level element. Names that a resource does not have select nothing.
    package init?(summary: String?, elements: [String]?) {
        if let elements, !elements.isEmpty {
            var symbols: [String: Set<UInt16>] = [:]
            for path in elements {
                var steps = path.split { ".[ ".contains($0) }.prefix(2).map(String.init)
                let isTyped = steps.count == 2 && FHIRDefinitions.shared.isResourceType(steps[0])
                let type = isTyped ? steps.removeFirst() : ""
                guard let name = steps.first, let symbol = FHIRDefinitions.shared.symbols.find(name)
                else { continue }
                symbols[type, default: []].insert(symbol)
            }
            self = .elements(symbols)
            return
        }
        switch summary {
        case "true": self = .summary
        case "text": self = .text
        case "data": self = .data
        default: return nil
        }
    }

    /// The same for a resource in a searchset: `_elements` applies to matches only.
    package init?(summary: String?, elements: [String]?, mode: BundleWriter.SearchMode) {
        self.init(summary: summary, elements: mode == .match ? elements : nil)
    }

    /// The subset that the decoded query of a read asks for; `nil` for the whole resource.
    /// Other parameters, and empty ones, are ignored.
    package static func requested(
        by parameters: [(name: String, value: String)]
    ) throws(Issue) -> ResourceSubset? {
        let summaries = parameters.filter { $0.name == "_summary" && !$0.value.isEmpty }
        guard summaries.count <= 1 else {
            throw Issue(.value, "_summary may be given only once")
        }
        let summary = summaries.first?.value
        guard ["true", "text", "data", "false", nil].contains(summary) else {
            throw Issue(.value, "_summary on a read must be true, text, data or false")
        }
        let elements = parameters.filter { $0.name == "_elements" }
            .flatMap { $0.value.split(separator: ",").map(String.init) }
        return ResourceSubset(summary: summary, elements: elements)
    }

    /// Whether it keeps the content of a Binary.
    package var keepsBinaryData: Bool {
        guard case .elements(let symbols) = self else { return self == .data }
        let data = FHIRDefinitions.shared.symbols.find("data")
        return ["", "Binary"].contains { symbols[$0]?.contains { $0 == data } == true }
    }

    /// This subset of a resource in JSON.
    package func apply(to json: [UInt8]) throws(JSONError) -> [UInt8] {
        SubsetWriter(self).resource(try JSONDocument(parsing: json).root)
    }
}

/// Copies the members that a subset keeps.
private struct SubsetWriter {
    private static let tagSystem = "http://terminology.hl7.org/CodeSystem/v3-ObservationValue"
    private static let tagCode = "SUBSETTED"

    private let definitions = FHIRDefinitions.shared
    private let subset: ResourceSubset

    init(_ subset: ResourceSubset) { self.subset = subset }

    /// An element of a type, with its flags.
    private struct Element {
        let definition: ElementDefinition
        let isMandatory, isModifier, isSummary: Bool
    }

    /// The element of a member; `_given` belongs to `given`.
    private func element(_ key: String, of type: UInt16) -> Element? {
        guard let symbol = definitions.symbols.find(String(key.drop { $0 == "_" })),
            let index = definitions.element(of: type, symbol: symbol)
        else { return nil }
        let definition = definitions.elements[index]
        return Element(
            definition: definition,
            isMandatory: definitions.types[Int(type)].required.contains(definition.group),
            isModifier: ElementFlags.shared.modifiers[Int(type)].contains(definition.group),
            isSummary: ElementFlags.shared.summary[Int(type)].contains(definition.group))
    }

    func resource(_ resource: JSONView) -> [UInt8] {
        guard let name = resource["resourceType"]?.string,
            let type = definitions.resourceTypeNumber(name)
        else { return Array(resource.rawBytes) }
        let named = symbols(namedIn: name)
        var writer = JSONWriter()
        writer.beginObject()
        writer.member("resourceType", name)
        if let id = resource["id"]?.string { writer.member("id", id) }
        writeMeta(resource["meta"], to: &writer)
        for (key, value) in resource.members {
            guard let key = key.string, key != "id", key != "meta",
                let element = element(key, of: type)
            else { continue }
            let isKept =
                switch subset {
                case .summary: element.isMandatory || element.isSummary
                case .text: element.isMandatory || key == "text"
                case .data: key != "text"
                case .whole: true
                case .elements:
                    element.isMandatory || element.isModifier
                        || named.contains(element.definition.name)
                        || named.contains(element.definition.symbol)
                }
            guard isKept else { continue }
            guard let kept = subset == .summary ? summary(value, element) : Array(value.rawBytes)
            else { continue }
            writer.key(key)
            writer.raw(kept)
        }
        writer.endObject()
        return writer.bytes
    }

    /// The symbols of the top-level elements that `_elements` names for a resource type.
    private func symbols(namedIn type: String) -> Set<UInt16> {
        guard case .elements(let symbols) = subset else { return [] }
        return symbols["", default: []].union(symbols[type, default: []])
    }

    /// The summary of a member's value; `nil` where nothing remains, as FHIR forbids empty objects
    /// and arrays. A mandatory element then stays whole.
    private func summary(_ value: JSONView, _ element: Element) -> [UInt8]? {
        let type = element.definition.type
        let isWhole =
            definitions.types[Int(type)].primitive != nil
            || type == definitions.wellKnown.extensionType
        guard !isWhole else { return Array(value.rawBytes) }
        let items = value.elementsOrSelf.compactMap { summary(of: $0, type: type) }
        guard !items.isEmpty else { return element.isMandatory ? Array(value.rawBytes) : nil }
        guard value.kind == .array else { return items.first }
        var writer = JSONWriter()
        writer.beginArray()
        for item in items { writer.raw(item) }
        writer.endArray()
        return writer.bytes
    }

    private func summary(of object: JSONView, type: UInt16) -> [UInt8]? {
        if type == definitions.wellKnown.resource { return resource(object) }
        // SMART clients find the authorization server in an extension here.
        let keepsExtensions =
            definitions.types[Int(type)].name == "CapabilityStatement.rest.security"
        var writer = JSONWriter()
        var isEmpty = true
        writer.beginObject()
        for (key, value) in object.members {
            guard let key = key.string, let element = element(key, of: type),
                element.isMandatory || element.isSummary || (keepsExtensions && key == "extension"),
                let kept = summary(value, element)
            else { continue }
            writer.key(key)
            writer.raw(kept)
            isEmpty = false
        }
        writer.endObject()
        return isEmpty ? nil : writer.bytes
    }

    /// All of `meta`, with the tag added unless it is there.
    private func writeMeta(_ meta: JSONView?, to writer: inout JSONWriter) {
        writer.key("meta")
        writer.beginObject()
        let members = meta?.members.map { ($0.key, $0.value) } ?? []
        for (key, value) in members where !key.isString("tag") {
            writer.key(key.string ?? "")
            writer.raw(value.rawBytes)
        }
        let tags = meta?["tag"]?.elements.map { $0 } ?? []
        writer.key("tag")
        writer.beginArray()
        for tag in tags { writer.raw(tag.rawBytes) }
        let isTagged = tags.contains {
            $0["system"]?.string == Self.tagSystem && $0["code"]?.string == Self.tagCode
        }
        if !isTagged {
            writer.beginObject()
            writer.member("system", Self.tagSystem)
            writer.member("code", Self.tagCode)
            writer.endObject()
        }
        writer.endArray()
        writer.endObject()
    }
}
