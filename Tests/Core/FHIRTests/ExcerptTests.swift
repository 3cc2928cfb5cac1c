import TestSupport
import Testing

@testable import FHIR

@Suite struct ExcerptTests {
    /// All that may carry words past the screening, as `Type` or `Type.element`.
    private static let known: Set<String> = [
        "Address", "AllergyIntolerance.code", "AllergyIntolerance.reaction.manifestation",
        "AllergyIntolerance.reaction.substance", "ContactPoint", "Coverage", "HumanName",
        "Meta.security", "Patient.identifier", "Patient.photo",
        "Reference.reference", "SampledData",
    ]
    private static let textual = ["canonical", "code", "id", "markdown", "string", "uri", "url"]
    private static let marker = "jkqvwxz"

    /// The members of a value that has the marker at a random place; `nil` if it cannot be there.
    private func planted(in type: TypeLayout, _ random: inout some RandomNumberGenerator) -> String?
    {
        let definitions = FHIRDefinitions.shared
        guard let defined = definitions.types.first(where: { $0.name == type.name }),
            let chosen = definitions.elements[defined.elements].randomElement(using: &random),
            case let name = definitions.symbols.text(chosen.symbol),
            let element = type.element(named: name),
            Self.known.isDisjoint(with: [type.name, "\(type.name).\(name)"]),
            name != "system", name != "id" || !type.isResource
        else { return nil }
        let value: String
        if element.type.name == "Narrative" {
            value = #"{"status":"generated","div":"<div>\#(Self.marker)</div>"}"#
        } else if element.type.form == .complex {
            guard let members = planted(in: element.type, &random) else { return nil }
            value = "{\(members)}"
        } else {
            guard Self.textual.contains(element.type.name), chosen.valueSet == nil else {
                return nil
            }
            value = #""\#(Self.marker)""#
        }
        return #""\#(name)":"# + (element.isList ? "[\(value)]" : value)
    }

    @Test func noOtherElementOfAnyResourceTypeCarriesUnknownWords() async throws {
        var count = 0
        for await one in Soak.cases(usual: 2_000, long: 100_000) {
            var random = one.random
            let name = try #require(
                FHIRDefinitions.shared.resourceTypes.randomElement(using: &random))
            let type = try #require(TypeLayout(resourceType: name))
            guard let members = planted(in: type, &random) else { continue }
            var json = #"{"resourceType":"\#(name)",\#(members)}"#
            if one.number.isMultiple(of: 2) {
                json = #"{"resourceType":"Condition","contained":[\#(json)]}"#
            }
            let resource = try JSONDocument(parsing: json).root
            let excerpt = try #require(
                Excerpt(without: Unclassified.findings(in: resource)), "\(one): \(json)")
            let kept = String(decoding: excerpt.of(resource) ?? [], as: UTF8.self)
            #expect(!kept.contains(Self.marker), "\(one): \(json)")
            count += 1
        }
        #expect(count > 0)
    }
}
