package import FHIR

/// An element of a resource, with its FHIR type and its place in the resource.
package final class FHIRPathNode: Sendable {
    /// The object, or the value of a primitive; nil for a primitive with extensions only.
    package let json: JSONView?
    /// The id and extensions of a primitive: the member whose name starts with `_`.
    package let extras: JSONView?
    /// Nil for the resource at which the evaluation started.
    package let parent: FHIRPathNode?
    let type: FHIRType
    let property: FHIRProperty?
    /// The position in its JSON array.
    let index: Int?

    /// Nil unless `resource` is an object with the `resourceType` of an R4 resource.
    package convenience init?(resource: JSONView) {
        guard let type = Self.resourceType(of: resource) else { return nil }
        self.init(json: resource, extras: nil, parent: nil, type: type, property: nil, index: nil)
    }

    /// A value of a primitive type, outside any resource.
    convenience init?(primitive: JSONView, typeName: String) {
        guard let type = TypeModel.shared[typeName], type.kind == .primitive else { return nil }
        self.init(json: primitive, extras: nil, parent: nil, type: type, property: nil, index: nil)
    }

    /// A descendant of `ancestor` in the same resource, without a usable `location`.
    convenience init(_ json: JSONView, type: FHIRType, below ancestor: FHIRPathNode) {
        self.init(json: json, extras: nil, parent: ancestor, type: type, property: nil, index: nil)
    }

    private init(
        json: JSONView?, extras: JSONView?, parent: FHIRPathNode?, type: FHIRType,
        property: FHIRProperty?, index: Int?
    ) {
        self.json = json
        self.extras = extras
        self.parent = parent
        self.type = type
        self.property = property
        self.index = index
    }

    /// The FHIR type, such as `dateTime`, `HumanName` or `BackboneElement`.
    package var typeName: String { type.typeName }

    /// The path from the outermost resource, such as `Patient.name[0].family`.
    package var location: String {
        guard let parent, let property else { return type.name }
        var step = property.elementName
        if let index { step += "[\(index)]" }
        if property.key != property.elementName { step += ".ofType(\(type.name))" }
        return parent.location + "." + step
    }

    /// The definition of the element; nil for the outermost resource.
    var element: FHIRElement? { property.flatMap { parent?.type.elements[$0.elementName] } }

    /// The JSON object that holds the children.
    var container: JSONView? { type.kind == .primitive ? extras : json }

    /// The resource that this is or is part of.
    package var resource: FHIRPathNode { type.kind == .resource ? self : parent?.resource ?? self }

    /// `resource`, or its container if it is contained.
    package var rootResource: FHIRPathNode {
        let resource = resource
        return resource.isContained ? resource.parent?.rootResource ?? resource : resource
    }

    var isContained: Bool { type.kind == .resource && property?.key == "contained" }

    // MARK: Navigation

    /// The children of one element. A choice is also found by its JSON names (`valueQuantity`).
    package func children(_ name: String) -> [FHIRPathNode] {
        var found: [FHIRPathNode] = []
        visitChildren(name) { found.append($0) }
        return found
    }

    func visitChildren(_ name: String, _ visit: (FHIRPathNode) -> Void) {
        guard let container else { return }
        guard let element = type.elements[name] else {
            if let property = type.properties[name] { visitValues(of: property, visit) }
            return
        }
        guard element.isChoice else { return visitValues(of: element.properties[0], visit) }
        for (key, _) in container.members {
            let bytes = key.utf8
            guard bytes.drop(while: { $0 == UInt8(ascii: "_") }).starts(with: name.utf8),
                let property = property(forKey: bytes), property.elementName == name
            else { continue }
            visitValues(of: property, visit)
        }
    }

    /// All children in document order. Members that the type does not define are left out.
    package var children: [FHIRPathNode] {
        guard let container else { return [] }
        var found: [FHIRPathNode] = []
        for (key, _) in container.members {
            if let property = property(forKey: key.utf8) {
                visitValues(of: property) { found.append($0) }
            }
        }
        return found
    }

    /// The property of a JSON key. `_name` yields it only if `name` is absent, to avoid duplicates.
    private func property(forKey key: ArraySlice<UInt8>) -> FHIRProperty? {
        guard key.first == UInt8(ascii: "_") else { return type.properties[String(utf8: key)] }
        let name = String(utf8: key.dropFirst())
        return container?[name] == nil ? type.properties[name] : nil
    }

    private func visitValues(of property: FHIRProperty, _ visit: (FHIRPathNode) -> Void) {
        guard let container else { return }
        let declared = property.type
        let member = container[property.key]
        let extrasMember = declared.kind == .primitive ? container[property.extrasKey] : nil
        let isArray = (member ?? extrasMember)?.kind == .array
        var values = member?.elementsOrSelf
        var allExtras = extrasMember?.elementsOrSelf
        for index in 0... {
            var value = values?.next()
            var extras = allExtras?.next()
            if value == nil, extras == nil { return }
            if value?.kind == .null { value = nil }
            if extras?.kind != .object { extras = nil }
            if value == nil, extras == nil { continue }
            let actual = declared.kind == .resource ? value.flatMap(Self.resourceType) : nil
            visit(
                FHIRPathNode(
                    json: value, extras: extras, parent: self, type: actual ?? declared,
                    property: property, index: isArray ? index : nil))
        }
    }

    private static func resourceType(of view: JSONView) -> FHIRType? {
        guard let name = view["resourceType"]?.string, let type = TypeModel.shared[name],
            type.kind == .resource
        else { return nil }
        return type
    }

    // MARK: Values

    /// The System value of a primitive or a Quantity; nil where it is absent or malformed.
    package var systemValue: FHIRPathValue? {
        guard let json, let systemType = type.systemType else { return nil }
        switch systemType {
        case .boolean: return json.bool.map { .boolean($0) }
        case .string: return json.string.map { .string($0) }
        case .integer: return json.numberText.flatMap { Int32($0) }.map { .integer(Int($0)) }
        case .decimal: return json.numberText.flatMap { ExactDecimal($0) }.map { .decimal($0) }
        case .date, .dateTime, .time:
            return json.string.flatMap { FHIRPathTemporal($0, as: systemType) }
                .map { .temporal($0) }
        case .quantity:
            guard let value = json["value"]?.numberText.flatMap({ ExactDecimal($0) }) else {
                return nil
            }
            let code = json["code"]?.string
            let isCoded = code != nil && json["system"]?.string == UCUM.system
            let unit = code ?? json["unit"]?.string ?? "1"
            return .quantity(FHIRPathQuantity(value: value, unit: unit, isConvertible: isCoded))
        }
    }
}
