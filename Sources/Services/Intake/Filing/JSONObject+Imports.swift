import Contracts
package import FHIR
package import LedgerCore
package import RecordStore

/// Parts of the transactions that importers write.
extension JSONObject {
    /// An importer's entry for a stored resource that the input repeats. Nothing is written, but
    /// the Provenance names it.
    package static func unchanged(_ reference: String) -> Self {
        JSONObject(["unchanged": reference])
    }

    /// A Provenance's `entity` for the file that its targets were made from.
    package static func source(_ reference: String, display: String? = nil) -> Self {
        JSONObject(["role": "source", "what": JSONObject.reference(reference, display: display)])
    }

    /// The security labels for classes of sensitivity, as `SensitivityLabel.codes` names them.
    package static func labels(_ classes: Set<String>) -> [Self] {
        classes.sorted().map {
            let system = $0 == "r" ? "v3-Confidentiality" : "v3-ActCode"
            return coding(
                "http://terminology.hl7.org/CodeSystem/\(system)", SensitivityMark.code(of: $0))
        }
    }
}

extension ImportFormat {
    static let activities = "urn:cairn:import"

    /// `Provenance.activity` of an import in this format.
    package var activity: JSONObject { .concept(Self.activities, name, title) }
}

extension Records {
    /// The members of a Provenance that is recorded now, with a person as its agent.
    package func provenance(
        of targets: [String], _ activity: JSONObject?, by person: Identifier,
        entities: [JSONObject], labels: [JSONValue] = []
    ) -> JSONObject {
        let who = JSONObject(["identifier": JSONObject.identifier(Self.personSystem, "\(person)")])
        return JSONObject([
            "meta": JSONObject(["security": labels]),
            "target": targets.map { JSONObject.reference($0) },
            "recorded": Instant.format(Int64(clamping: clock())), "activity": activity,
            "agent": [JSONObject(["who": who])], "entity": entities,
        ])
    }
}
