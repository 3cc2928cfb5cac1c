package import FHIR

/// FHIRPath as SQL on FHIR v2 has it in a ViewDefinition: with the view's constants, `%rowIndex`
/// and the functions of `Function.View`.
package struct ViewDialect: Sendable {
    private static let variables: Set<String> = [
        "rowIndex", "context", "resource", "rootResource", "ucum", "sct", "loinc",
    ]

    private var constants: [String: FHIRPathValue] = [:]

    /// Without constants.
    package init() {}

    /// Defines `%name` as a value of a FHIR primitive type, such as `dateTime`.
    package mutating func define(
        _ name: String, as value: JSONView, typeName: String
    ) throws(FHIRPathError) {
        // R5's integer64 is written as a string, and is wider than FHIRPath's Integer.
        let converted =
            typeName == "integer64"
            ? (value.string ?? value.numberText).flatMap { Int($0) }
                .map { FHIRPathValue.decimal(ExactDecimal($0)) }
            : FHIRPathNode(primitive: value, typeName: typeName)?.systemValue
        guard let converted else {
            throw FHIRPathError(
                kind: .semantic, message: "expected a valid value of a FHIR primitive type")
        }
        guard constants.updateValue(converted, forKey: name) == nil else {
            throw FHIRPathError(kind: .semantic, message: "the constant \(name) is defined twice")
        }
    }

    /// A constant becomes a literal, so an undefined one is found without data.
    func constant(_ name: String, at position: Int) throws(FHIRPathError) -> Syntax.Form {
        if let value = constants[name] { return .literal([value]) }
        guard Self.variables.contains(name) || name.hasPrefix("vs-") || name.hasPrefix("ext-")
        else { throw .semantic("the view has no constant %\(name)", at: position) }
        return .constant(name)
    }

    /// The argument of `getReferenceKey()` as a String: `Patient`, `FHIR.Patient` or `'Patient'`.
    static func resourceType(_ argument: Syntax) throws(FHIRPathError) -> Syntax {
        let name: String? =
            switch argument.form {
            case .typeFilter(let name): name
            case .member(let input, let name) where input?.rootType == "FHIR": name
            case .literal(let values): values.first?.text
            default: nil
            }
        guard let name, FHIRDefinitions.shared.isResourceType(name) else {
            throw .semantic("expected a resource type, such as Patient", at: argument.position)
        }
        return try Syntax(.literal([.string(name)]), at: argument.position)
    }
}
