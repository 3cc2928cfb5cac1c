/// What any resource has, whatever its type.
extension JSONView {
    /// The resource's type, such as `Observation`.
    package var resourceType: String? { self["resourceType"]?.string }

    /// The literal reference to the resource's patient, found as ``PatientCompartment`` does. For a
    /// Patient it is `Patient/id`.
    package var patient: String? {
        guard PatientCompartment.isPatient(self) else {
            return PatientCompartment.subject(of: self)
        }
        return self["id"]?.string.map { "Patient/" + $0 }
    }

    /// What the resource is about, in a few words: "Ada Okafor", "Body weight", "Asthma".
    package var displayName: String? {
        if let name = self["name"]?.humanName ?? self["name"]?.filled { return name }
        if resourceType == "DocumentReference",
            let title = self["description"]?.filled
                ?? self["content"]?.first?["attachment"]?["title"]?.filled
        {
            return title
        }
        // A prescription's category names the setting, so it is no fallback for the medicine.
        if let medicine = reference("medicationReference") {
            return medicine.display ?? contained(medicine)?["code"]?.concept
        }
        return Self.namingElements.lazy.compactMap { self[$0]?.concept }.first
            ?? self["title"]?.filled
    }

    /// The contained resource that a reference such as `#med` points to.
    package func contained(_ reference: ReferenceView) -> JSONView? {
        guard let literal = reference.literal else { return nil }
        return items("contained").first { $0["id"]?.filled.map { "#" + $0 } == literal }
    }

    /// Coded elements that name a resource, the most specific first.
    private static let namingElements = [
        "code", "vaccineCode", "medicationCodeableConcept", "event", "modality", "type", "category",
        "class", "service", "serviceType", "scope", "relationship",
    ]
}
