import FHIR
import FHIRAPI
import LedgerCore
import NodeSupport
import RecordStore

/// Rewrites records that were filed under the wrong patient, so that they point to nothing of that
/// patient's: neither the Patient, nor a visit, nor an order.
struct Reassignment {
    let index: RecordIndex
    /// The wrong patient, as `Sidecar.patient` has them.
    let wrong: Identifier
    let patient: VersionRow
    /// `Type/id` of the records that move together.
    let moving: Set<String>

    /// A resource as the right patient's.
    ///
    /// - Throws: `NodeError.unprocessable` if it names its patient other than by a reference.
    func moved(_ resource: JSONView) throws -> JSONObject {
        let hasPatientInside = resource.items("contained").contains(
            where: PatientCompartment.isPatient)
        guard !hasPatientInside, let subject = PatientCompartment.subject(of: resource),
            case .relative("Patient", _, _) = ReferenceTarget(subject)
        else {
            throw NodeError(
                .unprocessable, "this record does not name its patient by a reference",
                hint: "mark it as entered in error, and enter it again for the right patient")
        }
        let plain = try JSONDocument(parsing: resource.copy { _ in false }.bytes).root
        return try members(of: plain).object
    }

    /// An object without what it loses, and whether that was one of its own references.
    private func members(of view: JSONView) throws -> (object: JSONObject, hasLost: Bool) {
        var (result, hasLost) = (JSONObject([:]), false)
        for (key, value) in view.members {
            guard let name = key.string else { continue }
            if value.kind == .object {
                let kept = try object(value)
                hasLost = hasLost || kept == nil
                result.add(name, kept?.object)
            } else if value.kind == .array, value.elements.allSatisfy({ $0.kind == .object }) {
                // An extension or a diagnosis says nothing without its reference; a note does.
                let kept = try value.elements.compactMap(object)
                    .filter { !$0.object.isEmptyJSON && (!$0.hasLost || name == "note") }
                result.add(name, kept.map(\.object))
            } else {
                result.add(name, value)
            }
        }
        return (result, hasLost)
    }

    /// `nil` for a reference to a record that stays with the wrong patient.
    private func object(_ view: JSONView) throws -> (object: JSONObject, hasLost: Bool)? {
        guard let text = view["reference"]?.string,
            case .relative(let type, let id, _) = ReferenceTarget(text),
            !moving.contains("\(type)/\(id)"),
            let found = try index.found(type: type, fhirID: id), let subject = found.data.subject,
            try subject != index.subject(of: patient.record)
        else { return try members(of: view) }
        return type == "Patient" && subject == wrong ? (.reference(patient.reference), false) : nil
    }
}
