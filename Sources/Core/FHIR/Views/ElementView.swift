/// A typed view of a FHIR data type over the stored bytes. It reads a member only when asked.
package protocol ElementView: Sendable {
    /// Views a JSON object. Callers use `init?(_:)`.
    init(json: JSONView)
}

extension ElementView {
    /// Views an element; `nil` if it is absent or not an object.
    package init?(_ json: JSONView?) {
        guard let json, json.kind == .object else { return nil }
        self.init(json: json)
    }
}

/// A FHIR Identifier: a number such as an MRN, and the system that issued it.
package struct IdentifierView: ElementView {
    package let json: JSONView
    package init(json: JSONView) { self.json = json }

    /// The namespace of the value, a URI.
    package var system: String? { json["system"]?.string }
    /// The number itself.
    package var value: String? { json["value"]?.string }
    /// `usual`, `official`, `temp`, `secondary` or `old`.
    package var use: String? { json["use"]?.string }

    /// The value, if it belongs to this system.
    package func value(in system: String) -> String? { self.system == system ? value : nil }
}

/// A FHIR Reference, literal or logical.
package struct ReferenceView: ElementView {
    package let json: JSONView
    package init(json: JSONView) { self.json = json }

    /// The `reference` element as written, such as `Patient/1`.
    package var literal: String? { json["reference"]?.string }
    /// The literal reference, parsed.
    package var target: ReferenceTarget? { literal.map(ReferenceTarget.init) }
    /// The identifier of a logical reference.
    package var identifier: IdentifierView? { IdentifierView(json["identifier"]) }
    /// The target in words.
    package var display: String? { json["display"]?.filled }

    /// The target's id, if this is a relative reference to a resource of this type.
    package func id(ofType type: String) -> String? {
        if case .relative(type, let id, _)? = target { id } else { nil }
    }
}

/// A FHIR Quantity, or a specialization such as Age or Duration.
package struct QuantityView: ElementView {
    package let json: JSONView
    package init(json: JSONView) { self.json = json }

    /// The value's digits as written.
    package var digits: String? { json["value"]?.numberText }
    /// The value, for calculating. With a `comparator` it is a limit, not a measurement.
    package var value: Double? { json["value"]?.double }
    /// `<`, `<=`, `>=` or `>`.
    package var comparator: String? { json["comparator"]?.string }
    /// The `unit` element.
    package var unit: String? { json["unit"]?.string }
    /// The system of `code`, usually UCUM.
    package var system: String? { json["system"]?.string }
    /// The coded unit.
    package var code: String? { json["code"]?.string }
    /// The unit for display: `unit`, or else `code`.
    package var unitText: String? { json["unit"]?.filled ?? json["code"]?.filled }

    /// The quantity for display, such as "<0.50 mg/L"; `nil` without a value.
    package var displayText: String? {
        digits.map { (comparator ?? "") + $0 + (unitText.map { " " + $0 } ?? "") }
    }
}

/// A FHIR Period. A missing bound is open.
package struct PeriodView: ElementView {
    package let json: JSONView
    package init(json: JSONView) { self.json = json }

    /// The start as written.
    package var start: String? { json["start"]?.string }
    /// The end as written.
    package var end: String? { json["end"]?.string }
    /// The first millisecond since 1970; `nil` if the start is missing or malformed.
    package var startMs: Int64? { start.flatMap(FHIRTime.range)?.lowMs }
    /// The last millisecond since 1970. An end of `2024-03` includes all of March.
    package var endMs: Int64? { end.flatMap(FHIRTime.range)?.highMs }

    /// Whether the period includes a time in milliseconds since 1970.
    package func contains(_ ms: Int64) -> Bool { startMs ?? .min <= ms && ms <= endMs ?? .max }
}

extension JSONView {
    /// The Reference in an element, or the first of several.
    package func reference(_ name: String) -> ReferenceView? { ReferenceView(self[name]?.first) }

    /// The References in a repeating element.
    package func references(_ name: String) -> [ReferenceView] { views(name) }

    /// The items of the `identifier` element.
    package var identifiers: [IdentifierView] { views("identifier") }

    /// The Quantity in an element.
    package func quantity(_ name: String) -> QuantityView? { QuantityView(self[name]) }

    /// The Period in an element.
    package func period(_ name: String) -> PeriodView? { PeriodView(self[name]) }

    func views<View: ElementView>(_ name: String) -> [View] {
        self[name]?.elementsOrSelf.compactMap { View($0) } ?? []
    }
}
