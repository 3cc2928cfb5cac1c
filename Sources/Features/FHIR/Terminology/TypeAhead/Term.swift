package import CairnKit

/// What a type-ahead field asks for.
package enum TermKind: String, Codable, CaseIterable, Sendable {
    case diagnosis, medicine, allergen, test
}

/// A code system that can be imported, by its canonical URL.
package enum TermSystem: String, CaseIterable, Sendable {
    case icd10CM = "http://hl7.org/fhir/sid/icd-10-cm"
    case rxNorm = "http://www.nlm.nih.gov/research/umls/rxnorm"
    case loinc = "http://loinc.org"
    case snomed = "http://snomed.info/sct"

    /// Its usual name.
    package var title: String {
        switch self {
        case .icd10CM: "ICD-10-CM"
        case .rxNorm: "RxNorm"
        case .loinc: "LOINC"
        case .snomed: "SNOMED CT"
        }
    }

    /// Its name in routes and file names.
    var slug: String { title.lowercased().replacing(" ", with: "-") }
}

/// A name, with its code if it has one.
package struct Term: Hashable, Sendable {
    /// The code system's URL, and the code.
    package let system, code: String?
    /// What a person reads.
    package let display: String

    /// Without a code it is free text.
    package init(system: String? = nil, code: String? = nil, display: String) {
        self.system = system
        self.code = code
        self.display = display
    }

    /// As a CodeableConcept.
    package var concept: JSONObject {
        guard let system, let code else { return JSONObject(["text": display]) }
        return JSONObject(["coding": [JSONObject.coding(system, code)], "text": display])
    }

    /// `system|code`
    var token: String? { code.map { "\(system ?? "")|\($0)" } }
}

/// A service whose entries type-ahead fields offer before those of imported terminologies.
package protocol TermSource: Sendable {
    /// All its entries of a kind. Each search scans them, so some thousands at most.
    func terms(of kind: TermKind) throws -> [Term]
}
