import FHIR

/// What a message says about one resource, which may be stored already.
package struct Draft: Sendable {
    /// What happens to a stored resource, and if there is none.
    package enum Mode: Sendable, Equatable {
        /// Elements that the message has replace those that are stored; the others stay.
        case merge
        /// The message has the whole resource.
        case replace
        /// A stored one stays as it is.
        case create
        /// It is never created. Of the drafts that name the same order, one must be found.
        case update(order: Int?)
        /// It is only looked up, for others to refer to.
        case refer
    }

    /// The identifier system of the keys that mapping tables compose.
    package static let keySystem = "urn:cairn:hl7v2:key"

    package let type: String
    package internal(set) var mode = Mode.merge
    /// The draft that it is a part of: if that one is new, so is this.
    package internal(set) var parent: Int?
    var elements: [String: FHIRValue] = [:]
    var defaults: [String: FHIRValue] = [:]
    /// Without one, a stored resource is found by its identifiers.
    var key: String?
    /// Of a result under an OBR, which may be one of several readings.
    package internal(set) var reading: Reading?
    /// Whether a stored resource with another code is another one.
    var isNewOrder = false

    init(type: String) { self.type = type }

    private var ownIdentifiers: [FHIRValue] { elements["identifier"]?.resolved()?.items ?? [] }

    /// The identifier values of which a stored version has one.
    package var identifierValues: [String] {
        key.map { [$0] } ?? ownIdentifiers.compactMap { $0["value"]?.text }
    }

    /// The stored resource that it is about, among those that have one of `identifierValues`.
    package func match(among candidates: [FHIRValue]) -> Int? {
        let own = ownIdentifiers
        let fitting = candidates.indices.filter { index in
            let stored = candidates[index]["identifier"]?.items ?? []
            guard key == nil else {
                return stored.contains {
                    $0["system"]?.text == Self.keySystem && $0["value"]?.text == key
                }
            }
            // Orders that repeat share a placer number, and differ in their filler numbers.
            let same = own.flatMap { one in
                stored.compactMap { other -> Bool? in
                    let kinds = [one, other].compactMap { $0.at("type.coding.code")?.text }
                    let systems = Set([one, other].compactMap { $0["system"]?.text })
                    guard Set(kinds).count < 2, systems.count < 2 else { return nil }
                    return one["value"] == other["value"] ? true : kinds.count == 2 ? false : nil
                }
            }
            return same.contains(true) && !same.contains(false)
        }
        let path = type == "MedicationRequest" ? "medicationCodeableConcept" : "code"
        let code = elements[path]?.at("coding.code")
        return fitting.first { candidates[$0][path]?.at("coding.code") == code }
            ?? (isNewOrder ? nil : fitting.first)
    }

    /// The resource to store.
    ///
    /// - Parameter stored: its current version, if it has one.
    package func resource(over stored: FHIRValue?, links: [FHIRValue.Link: String]) -> FHIRValue {
        let layout = TypeLayout(resourceType: type)
        func position(_ name: String) -> Int? { layout?.element(named: name)?.position }
        var result = stored?.members ?? [:]
        if mode == .replace { result = result.filter { ["id", "meta"].contains($0.key) } }
        var elements = elements
        if let key {
            // A change of status alone may have another OBX-1, and leaves the reading its keys.
            let isKept = reading != nil && mode == .merge && stored != nil
            let keys = isKept ? [] : [key] + (reading?.keys ?? [])
            elements["identifier"] = .list(
                ownIdentifiers
                    + keys.map { FHIRValue(texts: ["system": Self.keySystem, "value": $0]) })
        }
        for (name, value) in elements where value.resolved(links) != nil || value.hasNull {
            let old = result[name]
            if stored != nil, let place = position(name) {
                result = result.filter { position($0.key) != place }
            }
            result[name] = merged(name, old, value, links, layout)
        }
        let taken = Set(result.keys.compactMap(position))
        for (name, value) in defaults where !taken.contains(position(name) ?? -1) {
            result[name] = value.resolved(links)
        }
        result["resourceType"] = .string(type)
        return .object(result)
    }

    /// A resource with these identifiers marked as old, unless the draft itself has them.
    package func retiring(_ identifiers: [FHIRValue], in resource: FHIRValue) -> FHIRValue {
        var (resource, all) = (resource, resource["identifier"]?.items ?? [])
        for var old in identifiers {
            let name = [old["system"], old["value"]]
            guard !ownIdentifiers.contains(where: { [$0["system"], $0["value"]] == name }) else {
                continue
            }
            old["use"] = .string("old")
            all = all.filter { [$0["system"], $0["value"]] != name } + [old]
        }
        resource["identifier"] = FHIRValue.list(all).resolved()
        return resource
    }

    private func merged(
        _ name: String, _ old: FHIRValue?, _ new: FHIRValue, _ links: [FHIRValue.Link: String],
        _ layout: TypeLayout?
    ) -> FHIRValue? {
        guard let old else { return new.resolved(links) }
        // A message may have only some identifiers, and only the results that changed.
        let identity = [
            "identifier": ["system", "value"], "result": ["reference"], "extension": ["url"],
        ]
        if let names = identity[name] {
            let sent = new.resolved(links)?.items ?? []
            func key(_ item: FHIRValue) -> [String?] { names.map { item[$0]?.text } }
            let (known, replacements) = (
                Set(old.items.map(key)), Dictionary(grouping: sent, by: key)
            )
            return .list(
                old.items.map { replacements[key($0)]?.first ?? $0 }
                    + sent.filter { !known.contains(key($0)) })
        }
        let element = layout?.element(named: name)
        let isGroup = element?.type.name == "Period" || element?.type.name.contains(".") == true
        let value =
            isGroup && element?.isList == false
            ? .object(old.members.merging(new.members) { $1 }) : new
        return value.resolved(links)
    }
}

extension FHIRValue {
    /// Whether it asks for something to be removed.
    fileprivate var hasNull: Bool {
        self == .null || items.contains(where: \.hasNull)
            || members.values.contains(where: \.hasNull)
    }
}
