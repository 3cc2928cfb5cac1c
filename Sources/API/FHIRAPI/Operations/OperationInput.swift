package import FHIR
package import HTTPKit
package import NodeSupport

/// The input parameters of a FHIR operation: those of the query, and of a Parameters resource.
package struct OperationInput: Sendable {
    private struct Parameter {
        let name: String
        /// The value of a primitive.
        let text: String?
        /// A value of a complex type, a resource, or the parameter itself where it has parts.
        let structure: JSONView?
    }

    private var parameters: [Parameter]

    /// Combines the query of a call with a Parameters resource. Empty query values are ignored.
    package init(_ call: Call, parameters resource: JSONView?) throws {
        parameters = try call.fhirParameters().rest.filter { !$0.value.isEmpty }.map {
            Parameter(name: $0.name, text: $0.value, structure: nil)
        }
        guard let resource else { return }
        guard resource["resourceType"]?.string == "Parameters" else {
            throw NodeError(.badRequest, "the body of an operation must be a Parameters resource")
        }
        for entry in resource.items("parameter") {
            guard parameters.count < QueryString.pairsMax else {
                throw NodeError(
                    .badRequest, "the operation has more than \(QueryString.pairsMax) parameters")
            }
            let value = entry.choiceValue?.value ?? entry["resource"]
            guard let name = entry["name"]?.string, value != nil || entry["part"] != nil else {
                throw NodeError(
                    .badRequest, "each parameter needs a name and a value, a resource or parts")
            }
            let text = value?.scalarText
            parameters.append(
                Parameter(name: name, text: text, structure: text == nil ? value ?? entry : nil))
        }
    }

    /// The same with the request's body, which may be empty.
    init(_ call: Call, body: [UInt8]) throws {
        do {
            try self.init(call, parameters: body.isEmpty ? nil : try JSONDocument(input: body).root)
        } catch let error as JSONError {
            throw NodeError(.badRequest, error.description)
        }
    }

    /// Refuses other parameters than these, and repeats of the single ones. A parameter that was
    /// ignored would change the answer unnoticed.
    package func allow(_ single: [String], repeated: [String] = []) throws {
        var seen = Set<String>()
        for name in parameters.map(\.name) where !repeated.contains(name) {
            guard single.contains(name) else {
                let known = (single + repeated).filter { $0 != "_cursor" }.sorted()
                let text =
                    "parameter \(name.prefix(64)) is not supported; this operation takes "
                    + (known.isEmpty ? "none" : known.joined(separator: ", "))
                throw NodeError(.badRequest, text, issues: [Issue(.notSupported, text)])
            }
            guard seen.insert(name).inserted else {
                throw NodeError(.badRequest, "parameter \(name) may be given only once")
            }
        }
    }

    /// The error for a value of the wrong form.
    package static func malformed(_ name: String, expected: String) -> NodeError {
        NodeError(.badRequest, "parameter \(name.prefix(64)) must be \(expected)")
    }

    /// All parameters as in a query. Each must be of a primitive type.
    package func pairs() throws -> [(name: String, value: String)] {
        try parameters.map { ($0.name, try Self.text(of: $0)) }
    }

    /// The values of a parameter of a primitive type.
    package func texts(_ name: String) throws -> [String] {
        try parameters.filter { $0.name == name }.map(Self.text)
    }

    /// The value of a parameter of a primitive type.
    package func text(_ name: String) throws -> String? { try texts(name).first }

    private static func text(of parameter: Parameter) throws -> String {
        guard let text = parameter.text else {
            throw malformed(parameter.name, expected: "of a primitive type")
        }
        return text
    }

    /// The value of an integer parameter, which FHIR limits to 32 bits.
    package func integer(_ name: String, atLeast minimum: Int) throws -> Int? {
        guard let text = try text(name) else { return nil }
        guard let number = Int32(text), number >= minimum else {
            throw Self.malformed(name, expected: "an integer of at least \(minimum)")
        }
        return Int(number)
    }

    /// The value of a boolean parameter.
    package func flag(_ name: String) throws -> Bool? {
        guard let text = try text(name) else { return nil }
        guard let flag = Bool(text) else { throw Self.malformed(name, expected: "true or false") }
        return flag
    }

    /// The values of a parameter that is a resource, is of a complex type or has parts.
    package func structures(_ name: String) throws -> [JSONView] {
        try parameters.filter { $0.name == name }.map { parameter in
            guard let structure = parameter.structure, structure.kind == .object else {
                throw Self.malformed(name, expected: "a structure in a Parameters resource (POST)")
            }
            return structure
        }
    }
}
