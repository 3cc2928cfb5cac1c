/// A FHIR Coding: a code in a code system.
package struct CodingView: ElementView {
    package let json: JSONView
    package init(json: JSONView) { self.json = json }

    /// The code system's URI.
    package var system: String? { json["system"]?.string }
    /// The code.
    package var code: String? { json["code"]?.string }
    /// The code in words.
    package var display: String? { json["display"]?.filled }
}

/// A FHIR CodeableConcept: codings of one meaning, and text.
package struct CodeableConceptView: ElementView {
    package let json: JSONView
    package init(json: JSONView) { self.json = json }

    /// The `text` element.
    package var text: String? { json["text"]?.filled }
    /// The codings, in order.
    package var codings: [CodingView] { json.views("coding") }

    /// The concept for display: its text, else a coding's display, else a code.
    package var displayText: String? {
        text ?? codings.lazy.compactMap(\.display).first ?? json.code
    }
}

/// Shorthands for an element that is a CodeableConcept or a list of them.
extension JSONView {
    /// The codings of all CodeableConcepts in an element.
    package func codings(_ name: String) -> [CodingView] {
        (views(name) as [CodeableConceptView]).flatMap(\.codings)
    }

    /// The codes of all CodeableConcepts in an element; with `system`, only those of that system.
    package func codes(_ name: String, in system: String? = nil) -> [String] {
        codings(name).compactMap { system == nil || $0.system == system ? $0.code : nil }
    }

    /// Display text of this CodeableConcept or Coding, or of the first of several.
    package var concept: String? {
        guard let one = CodeableConceptView(first) else { return nil }
        return one.displayText ?? one.json["display"]?.filled ?? one.json["code"]?.filled
    }

    /// The first code of this CodeableConcept, or of several.
    package var code: String? {
        elementsOrSelf.lazy.flatMap { $0.items("coding") }.compactMap { $0["code"]?.filled }.first
    }

    /// Whether this CodeableConcept, or one of several, has one of these codes in any system.
    package func hasCode(_ codes: Set<String>) -> Bool {
        elementsOrSelf.contains { one in
            one["coding"]?.elements.contains { $0["code"]?.string.map(codes.contains) == true }
                == true
        }
    }
}
