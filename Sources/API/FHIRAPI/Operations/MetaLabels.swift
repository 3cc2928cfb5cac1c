package import Contracts
package import FHIR
import HTTPKit
import NodeSupport

/// The profiles, security labels and tags of a `Meta`. Each is a set: profiles are told apart by
/// their URL, and codings by system and code.
struct MetaLabels {
    static let kinds = ["profile", "security", "tag"]

    private var lists: [String: [JSONView]] = [:]

    init(_ meta: JSONView?) {
        for kind in Self.kinds { lists[kind] = meta?.items(kind) }
    }

    /// The parameter `meta` of `$meta-add` and `$meta-delete`.
    init(_ input: OperationInput) throws {
        try input.allow(["meta"])
        let meta = try input.structures("meta").first
        self.init(meta)
        let holder = try JSONObject(["resourceType": "Parameters", "meta": meta]).parsed()
        let issues = ResourceValidator().validate(holder, expectedType: "Parameters").filter(
            \.isError)
        guard issues.isEmpty, count > 0,
            (self["security"] + self["tag"]).allSatisfy({ $0["code"] != nil })
        else {
            throw NodeError(
                .badRequest,
                "parameter meta must be a valueMeta with a profile, or a coded tag or label",
                issues: issues)
        }
    }

    /// The security labels that stand for sensitivity classes.
    init(_ classes: Choice<Sensitivity>) throws {
        lists["security"] = try classes.securityLabels.map { try $0.parsed() }
    }

    subscript(kind: String) -> [JSONView] {
        get { lists[kind] ?? [] }
        set { lists[kind] = newValue }
    }

    var count: Int { Self.kinds.reduce(0) { $0 + self[$1].count } }

    func adding(_ other: MetaLabels) -> MetaLabels {
        var result = self
        for kind in Self.kinds {
            var known = Set(self[kind].map(Self.key))
            result[kind] += other[kind].filter { known.insert(Self.key($0)).inserted }
        }
        return result
    }

    func removing(_ other: MetaLabels) -> MetaLabels {
        var result = self
        for kind in Self.kinds {
            let removed = Set(other[kind].map(Self.key))
            result[kind].removeAll { removed.contains(Self.key($0)) }
        }
        return result
    }

    /// A `Meta` with these labels in place of its own.
    func replacing(in meta: JSONView?) -> JSONObject {
        var result = meta.map { JSONObject(copying: $0, without: Set(Self.kinds)) } ?? JSONObject()
        for kind in Self.kinds { result.add(kind, self[kind]) }
        return result
    }

    /// The JSON Merge Patch that gives a resource these labels.
    var mergePatch: [UInt8] {
        let members = Self.kinds.map {
            ($0, self[$0].isEmpty ? JSONValue.null : self[$0].jsonValue)
        }
        return JSONObject(["meta": JSONObject(members: members)]).bytes
    }

    private static func key(_ label: JSONView) -> [String?] {
        [label["system"]?.string, label["code"]?.string ?? label.string]
    }
}

extension Choice<Sensitivity> {
    /// The classes as codings for `meta.security`.
    package var securityLabels: [JSONObject] {
        codes.map { name in
            let system = name == "r" ? "v3-Confidentiality" : "v3-ActCode"
            return .coding(
                "http://terminology.hl7.org/CodeSystem/" + system, SensitivityMark.code(of: name),
                nil)
        }
    }
}
