package import FHIR
import RecordStore

/// A document's entry takes its text from the narrative, where a sender may name the wrong cell.
extension Reading {
    /// What one of its concepts is called. For a document's entry and any allergen, that is both
    /// the code's display and the text where they disagree.
    package func name(of concepts: JSONView?) -> String? {
        let isChecked =
            resource["id"]?.string?.hasPrefix(Records.entryPrefix) == true
            || resource.resourceType == "AllergyIntolerance"
                && concepts?.range == resource["code"]?.range
        guard isChecked, let concept = concepts?.first, let text = concept["text"]?.filled
        else { return concepts?.concept }
        let codings = concept.items("coding").filter { $0["display"]?.filled != nil }
        guard let display = codings.first?["display"]?.filled else { return text }
        let said = Self.terms(text)
        if codings.contains(where: { Self.terms($0["display"]?.filled ?? "").isSubset(of: said) }) {
            return text
        }
        guard said.isSubset(of: Self.terms(display)) else { return "\(display) (text: \(text))" }
        // LOINC's names only add the specimen and the kind of quantity.
        return resource.resourceType == "Observation" && concept.range == resource["code"]?.range
            ? text : display
    }

    /// What the resource is about, if it says so.
    package var name: String? {
        if resource.resourceType == "DeviceUseStatement" {
            return resource.reference("device")?.display
        }
        if let title = resource["_questionnaire"]?.extensions(
            "http://hl7.org/fhir/StructureDefinition/display"
        ).first {
            return title["valueString"]?.filled
        }
        guard let plain = resource.displayName else { return nil }
        let concepts =
            ["code", "vaccineCode", "medicationCodeableConcept", "type"].map { resource[$0] }
            + [resource.reference("medicationReference").flatMap(resource.contained)?["code"]]
        return concepts.first { $0?.concept == plain }.flatMap(name(of:)) ?? plain
    }

    /// The words of a name, without prepositions and SNOMED CT's semantic tags.
    private static func terms(_ name: String) -> Set<Substring> {
        Set(name.lowercased().split { !$0.isLetter && !$0.isNumber && $0 != "." })
            .subtracting([
                "disorder", "finding", "procedure", "product", "situation", "substance", "of", "to",
            ])
    }
}
