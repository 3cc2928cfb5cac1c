import CairnKit

/// The parameters of `ViewDefinition/$run`, from the query and the body. `OperationInput` does not
/// fit: here `_format` names a table's format, and `resource` may repeat thousands of times.
struct RunRequest {
    private static let single = ["viewResource", "_format", "header", "_limit", "_since"]
    private static let repeated = ["resource", "patient"]
    /// Each is looked up and listed on its own.
    private static let patientsMax = 1_000

    let view: ViewDefinition
    let format: TableFormat
    let hasHeader: Bool
    /// Rows.
    let limit: Int
    let sinceMs: Int64?
    /// Ids; empty for all.
    let patients: Set<String>
    /// What the view runs on in place of the node's records, unless it is empty.
    let resources: [JSONView]

    private struct Value {
        let text: String?
        let json: JSONView?
    }

    init(_ call: Call, body: [UInt8]) throws {
        let values = try Self.values(call, body: body)
        func scalar<Result>(
            _ name: String, expected: String, _ convert: (String) -> Result?
        ) throws -> [Result] {
            try values[name, default: []].map { value in
                guard let result = value.text.flatMap(convert) else {
                    throw OperationInput.malformed(name, expected: expected)
                }
                return result
            }
        }
        view = try Self.view(values["viewResource"]?.first)
        format =
            try scalar("_format", expected: "csv, ndjson or json", Self.format).first
            ?? Self.format(accept: call.header(.accept))
        hasHeader = try scalar("header", expected: "true or false") { Bool($0) }.first ?? true
        limit =
            try scalar("_limit", expected: "an integer of at least 0") {
                UInt32($0).map { Int($0) }
            }.first ?? .max
        // The plus of a time zone arrives as a blank where a client did not encode it.
        sinceMs = try scalar("_since", expected: "a FHIR instant") {
            FHIRTime.range($0.replacing(" ", with: "+"))?.lowMs
        }.first
        patients = Set(
            try scalar("patient", expected: "a reference such as Patient/123") { text in
                let id = String(
                    (call.serverBase?.resource(text) ?? text).trimmingPrefix("Patient/"))
                return ReferenceTarget.isID(id) ? id : nil
            })
        guard patients.count <= Self.patientsMax else {
            throw OperationInput.malformed(
                "patient", expected: "given at most \(Self.patientsMax) times")
        }
        resources = try values["resource", default: []].map { value in
            guard let json = value.json, json["resourceType"]?.kind == .string else {
                throw OperationInput.malformed("resource", expected: "a resource in the body")
            }
            return json
        }
    }

    private static func values(_ call: Call, body: [UInt8]) throws -> [String: [Value]] {
        var pairs = try call.parameters().filter { !$0.value.isEmpty && $0.name != "_pretty" }
            .map { (name: $0.name, value: Value(text: $0.value, json: nil)) }
        if !body.isEmpty { pairs += try parameters(in: parse(body, what: "the body")) }
        var values: [String: [Value]] = [:]
        for (name, value) in pairs {
            guard single.contains(name) || repeated.contains(name) else {
                let text =
                    "parameter \(name.prefix(64)) is not supported; this operation takes "
                    + (single + repeated).joined(separator: ", ")
                throw NodeError(.badRequest, text, issues: [Issue(.notSupported, text)])
            }
            guard values[name] == nil || repeated.contains(name) else {
                throw NodeError(.badRequest, "parameter \(name) may be given only once")
            }
            values[name, default: []].append(value)
        }
        return values
    }

    /// A body that is a ViewDefinition stands for `viewResource`.
    private static func parameters(in body: JSONView) throws -> [(name: String, value: Value)] {
        let type = body.resourceType
        if ViewDefinition.isViewDefinition(type) {
            return [("viewResource", Value(text: nil, json: body))]
        }
        guard type == "Parameters" else {
            throw NodeError(.badRequest, "the body must be Parameters or a ViewDefinition")
        }
        return try body.items("parameter").map { entry in
            guard let name = entry["name"]?.string,
                let json = entry["resource"] ?? entry.choiceValue?.value
            else {
                throw NodeError(.badRequest, "each parameter needs a name and a value or resource")
            }
            return (name, Value(text: json.scalarText ?? json["reference"]?.string, json: json))
        }
    }

    private static func parse(_ bytes: [UInt8], what: String) throws -> JSONView {
        do { return try JSONDocument(input: bytes).root } catch {
            throw NodeError(.badRequest, "\(what): \(error)")
        }
    }

    private static func view(_ value: Value?) throws -> ViewDefinition {
        let parsed = try value?.text.map { try parse(Array($0.utf8), what: "viewResource") }
        guard let json = parsed ?? value?.json else {
            let text = "parameter viewResource is required: a ViewDefinition"
            throw NodeError(.badRequest, text, issues: [Issue(.required, text)])
        }
        do { return try ViewDefinition(json) } catch {
            let text = "invalid ViewDefinition: \(error)"
            let element = "viewResource" + (error.element.isEmpty ? "" : "." + error.element)
            throw NodeError(.unprocessable, text, issues: [Issue(.invalid, at: element, text)])
        }
    }

    /// By its name or its media type, in which a plus may have become a blank.
    private static func format(_ text: String) -> TableFormat? {
        let name = text.prefix { $0 != ";" }.lowercased().split { "/+- ".contains($0) }.last
        return name.flatMap { TableFormat(rawValue: String($0)) }
    }

    /// The first one that is named; the specification's default is NDJSON.
    private static func format(accept: String?) throws -> TableFormat {
        let types = MediaRange.list(accept ?? "").map(\.type)
        if let named = types.compactMap(format).first { return named }
        if types.isEmpty || types.contains("*/*") || types.contains("application/*") {
            return .ndjson
        }
        if types.contains("text/*") { return .csv }
        throw NodeError(
            .notAcceptable, "a table is CSV, NDJSON or JSON",
            hint: "send Accept: text/csv, application/x-ndjson or application/json")
    }
}
