import CairnKit
import Terminology

extension ProfileService {
    private static let type = "SearchParameter"
    private static let idPrefix = "package-"

    /// Stores the search parameters that the packages add to R4's, and deletes those of removed
    /// packages. As records, they are indexed and replicated like a site's own.
    func storeSearchParameters(as caller: Caller) async throws {
        let turn = await turns.take([Self.type])
        defer { turn.end() }
        let wanted = try await searchParameters()
        let obsolete = try storedRows([Self.type]).filter {
            $0.fhirID.hasPrefix(Self.idPrefix) && $0.fhirID.count == 64 && wanted[$0.fhirID] == nil
        }
        let entries: [JSONObject] =
            obsolete.map { .entry("DELETE", $0.reference) }
            + wanted.sorted { $0.key < $1.key }.map { .updating("\(Self.type)/\($0)", with: $1) }
        guard !entries.isEmpty else { return }
        do {
            try await BundleProcessor(records, WriteRequest(caller: caller, reader: nil)).write(
                entries)
        } catch let error as NodeError {
            throw NodeError(
                error.code,
                "the packages were changed, but not their search parameters: \(error.message)",
                hint: "correct that, then install a package again", issues: error.issues)
        }
    }

    /// By id, the highest version of each.
    private func searchParameters() async throws -> [String: JSONObject] {
        let all = try await installed(Self.type).sorted {
            Canonical(of: $0).precedes(Canonical(of: $1))
        }
        return all.reduce(into: [:]) { wanted, parameter in
            let url = Canonical(of: parameter).url
            let code = parameter["code"]?.string ?? "_"
            let base = parameter.strings("base").filter {
                SearchParameters.standard.parameter(code, of: $0) == nil
            }
            // An invalid one would fail the transaction of every later installation.
            guard !base.isEmpty, !code.hasPrefix("_"),
                ResourceValidator().validate(parameter).isEmpty
            else { return }
            let id = String("\(Self.idPrefix)\(Digest.sha256(Array(url.utf8)))".prefix(64))
            // Many guides publish theirs as drafts.
            wanted[id] = parameter.setting([
                "id": id, "meta": nil, "status": "active", "base": base,
                "expression": Self.expression(of: parameter),
            ])
        }
    }

    /// US Core selects the bare codes of Codings, which `system|code` would never match.
    private static func expression(of parameter: JSONView) -> String? {
        let text = parameter["expression"]?.string
        guard let text, parameter["type"]?.string == "token",
            [".value.code", ".coding.code"].contains(where: text.hasSuffix)
        else { return text }
        return "\(text) | \(text.dropLast(".code".count)).ofType(Coding)"
    }
}
