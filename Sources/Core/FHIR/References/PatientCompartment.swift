/// Finds a resource's patient, by R4's Patient CompartmentDefinition plus elements that it omits.
package enum PatientCompartment {
    /// Whether the resource is a patient itself.
    package static func isPatient(_ resource: JSONView) -> Bool {
        resource["resourceType"]?.isString("Patient") ?? false
    }

    /// The literal text of the reference to the patient; nil for a Patient and where there is none.
    ///
    /// Subject elements take precedence over participants. Returns the first reference to a Patient
    /// (`Patient/…`, `…/Patient/…`, `Patient?…`), or else the first `urn:` reference, whose type is
    /// known only from the enclosing bundle.
    package static func subject(of resource: JSONView) -> String? {
        let all = references(of: resource)
        guard all.count > 1 else { return all.first }
        return all.first { ReferenceTarget($0).typeName == "Patient" } ?? all.first
    }

    /// Whether resources of a type can name their patient.
    package static func includes(_ type: String) -> Bool {
        type == "Patient" || !SearchTables.shared.compartmentPaths(of: type).isEmpty
    }

    /// The literal texts of all references that may name a patient of this resource, in that order
    /// of preference: those to a Patient and `urn:` ones.
    package static func references(of resource: JSONView) -> [String] {
        guard let type = resource["resourceType"]?.string else { return [] }
        var texts: [String] = []
        var known: Set<String> = []
        for path in SearchTables.shared.compartmentPaths(of: type) {
            path.forEachValue(in: resource) { reference in
                guard let text = reference["reference"]?.string else { return }
                if mayNamePatient(text, reference), known.insert(text).inserted {
                    texts.append(text)
                }
            }
        }
        return texts
    }

    /// The subject elements. A participant's identifier does not count, since a clinician may also
    /// be a Patient with the same identifier.
    private static let subjects = Set(
        ["beneficiary", "candidate", "for", "individual", "patient", "subject"].map {
            Array($0.utf8)
        })

    /// The identifiers that name a resource's patient: those of logical references, and those of
    /// Patients that it contains or has as entries.
    package static func identifiers(
        of resource: JSONView
    ) -> [(system: String?, value: String)] {
        var found: [JSONView] = []
        for path in SearchTables.shared.compartmentPaths(
            of: resource["resourceType"]?.string ?? "")
        {
            let isSubject = path.steps.count == 1 && subjects.contains(path.steps[0])
            path.forEachValue(in: resource) { reference in
                let isPatients = reference["type"]?.isString("Patient") ?? isSubject
                if isPatients, let identifier = reference["identifier"] { found.append(identifier) }
            }
        }
        let contained = resource["contained"]?.elements.map { $0 } ?? []
        let entries = resource["entry"]?.elements.compactMap { $0["resource"] } ?? []
        for inner in contained + entries where isPatient(inner) {
            found += inner["identifier"]?.elements.map { $0 } ?? []
        }
        return found.compactMap { identifier in
            identifier["value"]?.string.map {
                (system: identifier["system"]?.string, value: $0)
            }
        }
    }

    /// The distinct referenced records that may determine a resource's patient, in document order.
    package static func related(to resource: JSONView) -> [(type: String, id: String)] {
        // References inside a Bundle are local to it.
        guard let type = resource["resourceType"]?.string, type != "Bundle" else { return [] }
        var known: Set<String> = []
        return ReferenceFinder.references(in: resource).compactMap { occurrence in
            guard occurrence.kind == .reference,
                case .relative(let type, let id, _) = occurrence.target, isSomebodys(type),
                known.insert(occurrence.text).inserted
            else { return nil }
            return (type, id)
        }
    }

    /// Whether each resource of a type is about one patient, if about any.
    private static func isSomebodys(_ type: String) -> Bool {
        type == "Patient"
            || !["Group", "Schedule"].contains(type)
                && !SearchTables.shared.compartmentPaths(of: type).isEmpty
    }

    private static func mayNamePatient(_ text: String, _ reference: JSONView) -> Bool {
        let target = ReferenceTarget(text)
        guard case .urn = target else { return target.typeName == "Patient" }
        return reference["type"].map { $0.isString("Patient") } ?? true
    }
}
