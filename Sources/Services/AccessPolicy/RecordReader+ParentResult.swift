import AccessAudit
package import FHIR
import RecordStore

extension RecordReader {
    /// A susceptibility under its organism's current name, which a plain update changes alone.
    func namingParent(in stored: StoredVersion) async throws -> StoredVersion {
        // A timeline opens thousands of Observations, and nearly none has a parent.
        guard try JSONDocument(parsing: stored.content).root.parentResult != nil else {
            return stored
        }
        let result = try stored.parsed()
        guard let link = result.parentResult?["reference"]?.string,
            !result.isEnteredInError,
            case .relative("Observation", let id, nil) = ReferenceTarget(link),
            let parent = try referenced(type: "Observation", id: id), parent.row.version > 1,
            parent.data.subject == stored.sidecar.patient, try authorize(.opening, parent),
            let renamed = result.renamingParent(
                try await records.open(parent.row, for: .decided, isDecided: true).parsed(),
                at: link)
        else { return stored }
        var sidecar = stored.sidecar
        sidecar.edits = []
        return StoredVersion(row: stored.row, sidecar: sidecar, content: renamed.bytes)
    }
}

extension JSONView {
    /// The Reference to the result that this one is about, such as a susceptibility's organism.
    package var parentResult: JSONView? {
        self["derivedFrom"]?.elements.first { $0["type"]?.isString("Observation") == true }
    }

    /// This result with the name that a version of its parent gives; `nil` if it has that.
    package func renamingParent(_ parent: JSONView, at reference: String) -> JSONObject? {
        guard let name = parent["valueCodeableConcept"]?.concept ?? parent["valueString"]?.string,
            let former = parentResult?["display"]?.string, former != name
        else { return nil }
        let sources = items("derivedFrom").map {
            $0.setting($0["reference"]?.string == reference ? ["display": name] : [:])
        }
        let notes = items("note").map {
            $0.setting(
                $0["text"]?.string == "Parent result: \(former)"
                    ? ["text": "Parent result: \(name)"] : [:])
        }
        return setting(["derivedFrom": sources, "note": notes])
    }
}
