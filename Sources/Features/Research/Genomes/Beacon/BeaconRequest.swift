import CairnKit
import Studies

/// A request to `g_variants`, from a query string or from a Beacon request body.
struct BeaconRequest {
    /// Two long alleles.
    static let bytesMax = 64 << 10
    /// Beacon's, which change nothing in an answer without records.
    private static let ignored = [
        "apiVersion", "requestedSchema", "includeResultsetResponses", "skip", "limit", "pagination",
    ]
    static let parameters =
        VariantQuery.parameters + ["requestedGranularity", "study", "epsilon", "testMode"] + ignored

    let query: VariantQuery
    /// `boolean`, `count` or `record`.
    let granularity: String
    let study: String?
    /// `nil` for the default.
    let milliEpsilon: UInt64?

    /// Refuses what it does not know: a condition that is ignored would be paid for all the same.
    init(_ pairs: [(name: String, value: String)]) throws {
        var values: [String: String] = [:]
        for (name, value) in pairs where !value.isEmpty || name.hasSuffix("Bases") {
            guard Self.parameters.contains(name), values.updateValue(value, forKey: name) == nil
            else {
                throw NodeError(
                    .badRequest, "the parameter \"\(name.prefix(40))\" is unsupported or repeated",
                    hint: "the parameters are " + Self.parameters.joined(separator: ", "))
            }
        }
        query = try VariantQuery(values)
        study = values["study"]
        granularity = values["requestedGranularity"] ?? "count"
        guard ["boolean", "count", "record"].contains(granularity) else {
            throw NodeError(.badRequest, "requestedGranularity must be boolean or count")
        }
        guard values["testMode"] ?? "false" == "false" else {
            throw NodeError(.badRequest, "testMode is not supported: every query uses real data")
        }
        milliEpsilon = try values["epsilon"].map { text in
            guard let epsilon = PrivacyBudget.thousandths(text),
                BeaconService.milliEpsilons.contains(epsilon)
            else { throw NodeError(.badRequest, "epsilon must be from 0.001 to 1") }
            return epsilon
        }
    }

    init(json bytes: [UInt8]) throws {
        let root: JSONView
        do { root = try JSONDocument(input: bytes).root } catch {
            throw NodeError(.badRequest, error.description)
        }
        try self.init(Self.pairs(in: root))
    }

    /// A body's parameters as a query string has them.
    private static func pairs(in object: JSONView) throws -> [(name: String, value: String)] {
        try object.members.flatMap { key, value -> [(name: String, value: String)] in
            let name = key.string ?? ""
            if ["query", "requestParameters", "g_variant"].contains(name) {
                return try pairs(in: value)
            }
            if value.kind == .null || (ignored + ["meta", "$schema"]).contains(name) { return [] }
            let items = value.elementsOrSelf.map { $0.scalarText ?? $0.rawBytes.text }
            return items.isEmpty ? [] : [(name, items.joined(separator: ","))]
        }
    }
}
