import FHIR

/// Equality, equivalence and order.
extension Evaluator {
    /// Two items have equal keys exactly if `=` is true for them. Keys keep set operations linear.
    enum Key: Hashable {
        case boolean(Bool)
        case string([UInt8])
        case number(String, unit: String)
        case temporal([Int], isTime: Bool, hasOffset: Bool)
        case complex([String: [Key]])
    }

    func key(_ item: FHIRPathValue) throws -> Key {
        try charge(1)
        switch try operand(of: item) ?? item {
        case .boolean(let value): return .boolean(value)
        case .string(let text): return .string(Array(text.utf8))
        case .integer(let value): return .number(String(value), unit: "1")
        case .decimal(let value): return .number(value.trimmed.description, unit: "1")
        case .quantity(let quantity):
            try charge(Self.quantitySteps)
            guard let canonical = quantity.canonical else {
                return .number(quantity.value.trimmed.description, unit: "?" + quantity.unit)
            }
            let unit = quantity.isIndefinite ? "calendar" : canonical.unit
            return .number(canonical.value.description, unit: unit)
        case .temporal(let value):
            return .temporal(
                value.comparableFields, isTime: value.type == .time,
                hasOffset: value.offsetMinutes != nil)
        case .typeInfo(let namespace, let name, _):
            return .complex([namespace + "." + name: []])
        case .node(let node):
            if node.type.kind == .primitive, let malformed = node.json {
                return .string(Array(malformed.rawBytes))
            }
            var children = try groups(node).mapValues { try $0.map(key) }
            if node.type.kind == .resource { children[node.type.name] = [] }
            return .complex(children)
        }
    }

    /// The children by element name.
    private func groups(_ node: FHIRPathNode) -> [String: Items] {
        Dictionary(grouping: node.children.map { .node($0) }) {
            $0.node?.property?.elementName ?? ""
        }
    }

    func distinct(_ items: Items) throws -> Items {
        guard items.count > 1 else { return items }
        var seen: Set<Key> = []
        return try items.filter { seen.insert(try key($0)).inserted }
    }

    /// Nil if a side is empty or the result is indeterminate.
    func equal(_ left: Items, _ right: Items) throws -> Bool? {
        guard !left.isEmpty, !right.isEmpty else { return nil }
        guard left.count == right.count else { return false }
        var result: Bool? = true
        for (one, other) in zip(left, right) {
            guard let isEqual = try equal(one, other) else {
                result = nil
                continue
            }
            if !isEqual { return false }
        }
        return result
    }

    private func equal(_ left: FHIRPathValue, _ right: FHIRPathValue) throws -> Bool? {
        guard let left = left.operand, let right = right.operand else { return nil }
        switch (left, right) {
        case (.temporal(let one), .temporal(let other))
        where (one.type == .time) == (other.type == .time):
            return one.order(other).map { $0 == 0 }
        case (.quantity, .quantity): return try order(left, right).map { $0 == 0 }
        default: return try key(left) == key(right)
        }
    }

    /// Whether the items pair up, in any order.
    func equivalent(_ left: Items, _ right: Items) throws -> Bool {
        guard left.count == right.count else { return false }
        var unpaired = right[...]
        for item in left {
            guard let index = try unpaired.firstIndex(where: { try equivalent(item, $0) }) else {
                return false
            }
            unpaired.swapAt(index, unpaired.startIndex)
            unpaired.removeFirst()
        }
        return true
    }

    private func equivalent(_ left: FHIRPathValue, _ right: FHIRPathValue) throws -> Bool {
        try charge(1)
        let left = try operand(of: left) ?? left
        let right = try operand(of: right) ?? right
        if let one = left.measure, let other = right.measure {
            try charge(Self.quantitySteps)
            return one.isEquivalent(to: other)
        }
        switch (left, right) {
        case (.string(let one), .string(let other)):
            func folded(_ text: String) -> [Character] {
                text.lowercased().map { $0.isWhitespace ? " " : $0 }
            }
            return folded(one) == folded(other)
        case (.node(let one), .node(let other)) where one.type.kind != .primitive:
            return try one.type === other.type && equivalent(elements: one, other)
        default: return try key(left) == key(right)
        }
    }

    /// FHIR ignores ids, and compares concepts by system and code alone.
    private func equivalent(elements left: FHIRPathNode, _ right: FHIRPathNode) throws -> Bool {
        let one = groups(left)
        let other = groups(right)
        if left.type.name == "CodeableConcept", let codings = one["coding"] {
            return try codings.contains { coding in
                try other["coding", default: []].contains { try equivalent(coding, $0) }
            }
        }
        let names: Set<String> =
            left.type.name == "Coding" ? ["system", "code"] : Set(one.keys).union(other.keys)
        return try names.subtracting(["id"]).sorted().allSatisfy {
            try equivalent(one[$0] ?? [], other[$0] ?? [])
        }
    }

    /// -1, 0 or 1 for two operands; nil if the order is indeterminate.
    func order(_ left: FHIRPathValue, _ right: FHIRPathValue) throws -> Int? {
        if let one = left.number, let other = right.number { return one.order(other) }
        if let one = left.measure, let other = right.measure {
            try charge(Self.quantitySteps)
            return one.order(other)
        }
        switch (left, right) {
        case (.string(let one), .string(let other)):
            if one.utf8.elementsEqual(other.utf8) { return 0 }
            return one.utf8.lexicographicallyPrecedes(other.utf8) ? -1 : 1
        case (.temporal(let one), .temporal(let other))
        where (one.type == .time) == (other.type == .time):
            return one.order(other)
        default:
            // A Quantity without a value, or a malformed primitive.
            if [left, right].contains(where: { $0.node?.type.systemType != nil }) { return nil }
            throw FHIRPathError.evaluation(
                "\(left.typeName) and \(right.typeName) cannot be compared")
        }
    }
}
