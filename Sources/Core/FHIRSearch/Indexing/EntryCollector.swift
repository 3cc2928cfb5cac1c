import FHIR
import FHIRPath
import SearchIndex

/// The type information that accompanies a JSON value.
struct ValueForm {
    let datatype: String
    /// As in `SearchPath`.
    var system: String?
    var target: String?
    var isInName = false
}

extension ValueForm {
    init(_ path: SearchPath) {
        self.init(
            datatype: path.datatype, system: path.system, target: path.target,
            isInName: path.isInName)
    }
}

/// Turns the values of parameters into entries (https://hl7.org/fhir/R4/search.html#ptypes).
struct EntryCollector {
    var entries: [SearchEntry] = []
    /// What is being indexed; `nil` for the components of a composite.
    var resource: JSONView?
    /// Made when a reference first needs it.
    var embedding: Embedding?
    /// The parameters and embedded targets whose entries have already been added.
    var embedded: Set<String> = []
    /// In an embedded resource, the entries by which chains go on to stored resources.
    var outward: [SearchEntry]?
    /// `false` for the components of a composite, which have no `:text`.
    var wantsTexts = true

    mutating func add(
        _ view: JSONView, _ form: ValueForm, for parameter: SearchParameter, in resource: JSONView
    ) {
        let name = parameter.entryNames[0]
        switch parameter.kind {
        case .composite: addComposite(view, name, parameter.components, in: resource)
        case .string where parameter.code == "phonetic":
            for word in Self.texts(of: view, form).flatMap(Soundex.codes) {
                add(name, .token(system: nil, code: word))
            }
        case .uri where parameter.code == IndexLink.urlParameter:
            add(view, form, .uri, name)
            // A canonical reference may name one version.
            guard let url = view.string, let version = resource["version"]?.string else { return }
            add(name, .token(system: nil, code: url + "|" + version))
        default: add(view, form, parameter.kind, name)
        }
    }

    /// A result of FHIRPath: an element, or a value that the expression computed.
    mutating func add(_ value: FHIRPathValue, for parameter: SearchParameter, in resource: JSONView)
    {
        if let node = value.node {
            guard let json = node.json else { return }
            let form = ValueForm(
                datatype: node.typeName, isInName: node.parent?.typeName == "HumanName")
            return add(json, form, for: parameter, in: resource)
        }
        var writer = JSONWriter()
        value.write(to: &writer)
        guard let json = try? JSONDocument(parsing: writer.bytes).root else { return }
        let datatype = value.typeName.prefix(1).lowercased() + value.typeName.dropFirst()
        add(json, ValueForm(datatype: datatype), for: parameter, in: resource)
    }

    mutating func add(_ name: String, _ value: SearchValue) {
        entries.append(SearchEntry(name, value))
    }

    private mutating func add(
        _ view: JSONView, _ form: ValueForm, _ kind: SearchKind, _ name: String
    ) {
        switch kind {
        case .token: addToken(view, form, name)
        case .string: addString(view, form, name)
        case .date:
            if let range = DateRange(view, datatype: form.datatype) { add(name, range.value) }
        case .reference: addReference(view, form, name)
        case .uri:
            if let uri = view.string { add(name, .token(system: nil, code: uri)) }
        case .number, .quantity: addQuantity(view, form, name, hasUnit: kind == .quantity)
        case .special:
            let parts = ["latitude", "longitude"].compactMap { part in
                view[part]?.double.map { SearchEntry(part, .range($0, $0)) }
            }
            add(name, .group(parts))
        case .composite: break
        }
    }

    /// One group with the values of all components, each under its position.
    private mutating func addComposite(
        _ root: JSONView, _ name: String, _ components: [SearchParameterDefinition.Component],
        in resource: JSONView
    ) {
        var group = EntryCollector(wantsTexts: false)
        // In reverse, to stop early: the last component is most often absent.
        for (position, component) in components.enumerated().reversed() {
            let before = group.entries.count
            for path in component.paths {
                path.forEachValue(in: path.isAbsolute ? resource : root) {
                    group.add($0, ValueForm(path), component.kind, String(position))
                }
            }
            guard group.entries.count > before else { return }
        }
        // Drop modifier and seek entries, which components do not use.
        group.entries.removeAll {
            $0.parameter.utf8.count > 1 && !$0.parameter.hasSuffix(EntrySuffix.unit)
        }
        add(name, .group(group.entries))
    }

    private mutating func addToken(_ view: JSONView, _ form: ValueForm, _ name: String) {
        switch form.datatype {
        case "CodeableConcept":
            if let codings = view["coding"] {
                for coding in codings.elements { addPair(coding, "code", name) }
            }
            if wantsTexts { addText(Self.displays(of: view), name) }
        case "Coding":
            addPair(view, "code", name)
            addText([view["display"]?.string], name)
        case "Identifier":
            addPair(view, "value", name)
            guard let type = view["type"] else { return }
            addText(Self.displays(of: type), name)
            guard let value = view["value"]?.string, let codings = type["coding"] else { return }
            for coding in codings.elements {
                guard let code = coding["code"]?.string else { continue }
                let typed = Self.typed(value, system: coding["system"]?.string ?? "", code: code)
                add(name + EntrySuffix.ofType, .group([SearchEntry("", .string(typed))]))
            }
        case "ContactPoint": addPair(view, "value", name)
        default:
            guard let code = view.string ?? view.bool.map(String.init) ?? view.numberText else {
                return
            }
            add(name, .token(system: form.system, code: code))
        }
    }

    /// An identifier with its type, as one text.
    static func typed(_ value: String, system: String, code: String) -> String {
        "\(system)|\(code)|\(value)"
    }

    private mutating func addPair(_ view: JSONView, _ key: String, _ name: String) {
        guard let code = view[key]?.string else { return }
        add(name, .token(system: view["system"]?.string, code: code))
    }

    private static func displays(of concept: JSONView) -> [String?] {
        [concept["text"]?.string]
            + (concept["coding"]?.elements.map { $0["display"]?.string } ?? [])
    }

    private mutating func addText(_ texts: [String?], _ name: String) {
        var last: String?
        for case let text? in texts where text != last {
            add(name + EntrySuffix.text, .text(IndexText.fold(text)))
            last = text
        }
    }

    private static let nameParts = ["text", "family", "given", "prefix", "suffix"]
    private static let addressParts = [
        "text", "line", "city", "district", "state", "postalCode", "country",
    ]

    /// Each part of a name or address, to be indexed separately.
    private static func texts(of view: JSONView, _ form: ValueForm) -> [String] {
        guard view.kind == .object else { return view.string.map { [$0] } ?? [] }
        let parts = form.datatype == "HumanName" ? nameParts : addressParts
        return parts.flatMap { view[$0]?.elementsOrSelf.compactMap(\.string) ?? [] }
    }

    private mutating func addString(_ view: JSONView, _ form: ValueForm, _ name: String) {
        for text in Self.texts(of: view, form) {
            add(name, .string(text))
            guard form.isInName || form.datatype == "HumanName" else { continue }
            for rest in IndexText.laterWords(of: text) {
                add(name + EntrySuffix.word, .string(rest))
            }
        }
    }

    private mutating func addReference(_ view: JSONView, _ form: ValueForm, _ name: String) {
        if let type = view["resourceType"]?.string { return addFirst(view, type, name) }
        if let identifier = view["identifier"] {
            let type = view["type"]?.string ?? view["reference"]?.string.flatMap(Self.type)
            if form.target == nil || type ?? form.target == form.target {
                addPair(identifier, "value", name + EntrySuffix.identifier)
            }
        }
        guard let text = view["reference"]?.string ?? view.string else { return }
        let isEmbedded = addEmbedded(text, form, name)
        let reference = ReferenceTarget(text)
        guard form.target == nil || reference.typeName == form.target else { return }
        let target: SearchValue
        switch reference {
        case .relative(let type, let id, let version):
            target = .reference(type: type, id: id)
            if version != nil { add(name + EntrySuffix.version, .text(text)) }
        case .absolute, .urn: target = .reference(type: nil, id: text)
        case .conditional, .contained, .malformed: return
        }
        add(name, target)
        if !isEmbedded { outward?.append(SearchEntry(name, target)) }
    }

    private static func type(of reference: String) -> String? {
        ReferenceTarget(reference).typeName
    }
}

/// The time that a date, period or timing covers.
private struct DateRange {
    var lowMs = Int64.min
    var highMs = Int64.max
    var offsets = UTCOffsets()

    var value: SearchValue { .date(lowMs: lowMs, highMs: highMs, offsets: offsets) }

    init?(_ view: JSONView, datatype: String) {
        let range: DateRange? =
            switch datatype {
            case "Period": DateRange(period: view)
            case "Timing": DateRange(timing: view)
            case "date", "dateTime", "instant": DateRange(point: view)
            default: nil
            }
        guard let range else { return nil }
        self = range
    }

    private init?(point view: JSONView) {
        guard view.kind == .string, let span = FHIRTime.span(view.utf8) else { return nil }
        lowMs = span.lowMs
        highMs = span.highMs
        offsets = UTCOffsets(low: span.offsetMinutes, high: span.offsetMinutes)
    }

    /// A missing end is open.
    private init?(period view: JSONView) {
        let start = view["start"].flatMap { DateRange(point: $0) }
        let end = view["end"].flatMap { DateRange(point: $0) }
        guard start != nil || end != nil else { return nil }
        if let start {
            lowMs = start.lowMs
            offsets.low = start.offsets.low
        }
        if let end {
            highMs = end.highMs
            offsets.high = end.offsets.high
        }
    }

    /// The outer limits of its events and bounds.
    private init?(timing view: JSONView) {
        var parts = view["event"]?.elements.compactMap { DateRange(point: $0) } ?? []
        if let bounds = view["repeat"]?["boundsPeriod"].flatMap({ DateRange(period: $0) }) {
            parts.append(bounds)
        }
        guard let first = parts.min(by: { $0.lowMs < $1.lowMs }),
            let last = parts.max(by: { $0.highMs < $1.highMs })
        else { return nil }
        lowMs = first.lowMs
        highMs = last.highMs
        offsets = UTCOffsets(low: first.offsets.low, high: last.offsets.high)
    }
}
