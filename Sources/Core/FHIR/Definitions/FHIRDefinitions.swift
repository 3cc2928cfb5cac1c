/// The R4 (4.0.1) definitions: types, elements, value sets of required bindings.
///
/// Parsed from the generated tables at first use (a few milliseconds), then shared.
package struct FHIRDefinitions: Sendable {
    /// The one set of tables, made at first use.
    package static let shared = FHIRDefinitions()

    /// The version of FHIR that all tables are of.
    package static let fhirVersion = "4.0.1"

    let symbols: ByteTable
    let types: [TypeDefinition]
    let elements: [ElementDefinition]
    let targets: [Set<String>]
    let codes: ByteTable
    let valueSets: [ValueSetDefinition]
    let wellKnown: WellKnownNumbers
    private let typeNumbers: [String: UInt16]

    /// The names of the 146 concrete resource types, sorted.
    package let resourceTypes: [String]

    private init() {
        let definitions = DefinitionReader(EmbeddedTables.definitions)
        let values = ValueSetReader(EmbeddedTables.valueSets)
        symbols = definitions.symbols
        types = definitions.types
        elements = definitions.elements
        targets = definitions.targets
        typeNumbers = definitions.typeNumbers
        codes = values.codes
        valueSets = values.valueSets
        wellKnown = WellKnownNumbers(definitions.typeNumbers, definitions.symbols)
        resourceTypes = definitions.types.filter(\.isResource).map(\.name).sorted()
    }

    /// Whether `name` is one of `resourceTypes`.
    package func isResourceType(_ name: String) -> Bool {
        resourceTypeNumber(name) != nil
    }

    /// The message for an unknown resource type. `name` is quoted only if it is a misspelt type:
    /// other text may be a patient's data.
    package func unknownTypeMessage(_ name: String) -> String {
        let spellings = name.utf8.count > 64 ? [] : [name.lowercased()]
        let meant = resourceTypes.first {
            spellings.contains($0.lowercased()) || spellings.contains($0.lowercased() + "s")
        }
        return meant.map { "Unknown resource type \"\(name)\". Did you mean \"\($0)\"?" }
            ?? "Unknown resource type: expected a FHIR R4 type such as Patient"
    }

    /// The codes of a value set that R4 binds as required, by code system; `nil` for any other.
    package func codes(ofValueSet url: String) -> [String: Set<String>]? {
        valueSets.first { $0.url == url }?.systems.reduce(into: [:]) {
            $0[codes.text($1.system), default: []].formUnion($1.codes.map(codes.text))
        }
    }

    /// What R4 demands of an element, beyond its type.
    package struct ElementRules: Sendable {
        /// Whether it must be present.
        package let isRequired: Bool
        /// The value set of its required binding.
        package let valueSet: String?
        /// The types that a Reference may point to; `nil` for any.
        package let targets: Set<String>?
    }

    /// For a JSON name, in a type such as `Period` or `Patient.contact`.
    package func rules(of name: String, in typeName: String) -> ElementRules? {
        guard let type = typeNumbers[typeName], let symbol = symbols.find(name),
            let index = element(of: type, symbol: symbol)
        else { return nil }
        let found = elements[index]
        return ElementRules(
            isRequired: types[Int(type)].required.contains(found.group),
            valueSet: found.valueSet.map { valueSets[Int($0)].url },
            targets: found.targets.map { Set(targets[Int($0)]) })
    }

    func resourceTypeNumber(_ name: String) -> UInt16? {
        guard let number = typeNumbers[name], types[Int(number)].isResource else { return nil }
        return number
    }

    /// The element of `type` with this JSON name.
    func element(of type: UInt16, symbol: UInt16) -> Int? {
        var range = types[Int(type)].elements
        while !range.isEmpty {
            let middle = (range.lowerBound + range.upperBound) / 2
            let found = elements[middle].symbol
            if found == symbol { return middle }
            range = found < symbol ? middle + 1..<range.upperBound : range.lowerBound..<middle
        }
        return nil
    }
}

/// Numbers of the types and elements that need special handling.
struct WellKnownNumbers: Sendable {
    let resource: UInt16
    let element: UInt16
    let extensionType: UInt16
    let reference: UInt16
    let codeableConcept: UInt16
    let idName: UInt16
    let containedName: UInt16
    let referenceName: UInt16

    init(_ numbers: [String: UInt16], _ symbols: ByteTable) {
        func number(_ name: String) -> UInt16 { numbers[name] ?? UInt16.max }
        resource = number("Resource")
        element = number("Element")
        extensionType = number("Extension")
        reference = number("Reference")
        codeableConcept = number("CodeableConcept")
        idName = symbols.find("id") ?? UInt16.max
        containedName = symbols.find("contained") ?? UInt16.max
        referenceName = symbols.find("reference") ?? UInt16.max
    }
}
