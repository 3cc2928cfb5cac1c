/// The URIs by which FHIR names the systems that CDA names by OID.
enum CodeSystems {
    static let hl7 = "http://terminology.hl7.org/CodeSystem/"
    static let loinc = "http://loinc.org"
    static let snomed = "http://snomed.info/sct"
    static let ucum = "http://unitsofmeasure.org"

    private static let hl7Root = "2.16.840.1.113883."
    /// By the OID below HL7's root.
    private static let known: [String: String] = [
        "6.1": loinc, "6.96": snomed, "6.8": ucum,
        "6.88": "http://www.nlm.nih.gov/research/umls/rxnorm",
        "6.69": "http://hl7.org/fhir/sid/ndc", "6.73": "http://www.whocc.no/atc",
        "12.292": "http://hl7.org/fhir/sid/cvx", "6.59": "http://hl7.org/fhir/sid/cvx",
        "6.3": "http://hl7.org/fhir/sid/icd-10", "6.90": "http://hl7.org/fhir/sid/icd-10-cm",
        "6.103": "http://hl7.org/fhir/sid/icd-9-cm", "6.104": "http://hl7.org/fhir/sid/icd-9-cm",
        "6.4": "http://www.cms.gov/Medicare/Coding/ICD10", "6.12": "http://www.ama-assn.org/go/cpt",
        "4.9": "http://fdasis.nlm.nih.gov", "6.101": "http://nucc.org/provider-taxonomy",
        "3.26.1.1": "http://ncicb.nci.nih.gov/xml/owl/EVS/Thesaurus.owl",
        "4.1": "http://hl7.org/fhir/sid/us-ssn", "4.6": "http://hl7.org/fhir/sid/us-npi",
        "5.2": hl7 + "v3-MaritalStatus", "5.4": hl7 + "v3-ActCode", "5.8": hl7 + "v3-ActReason",
        "5.83": hl7 + "v3-ObservationInterpretation", "5.112": hl7 + "v3-RouteOfAdministration",
        "4.642.1.1125": hl7 + "observation-category",
    ]

    /// `nil` for what is neither an OID, a UUID nor a URI.
    static func uri(_ root: String) -> String? {
        if root.hasPrefix(hl7Root), let uri = known[String(root.dropFirst(hl7Root.count))] {
            return uri
        }
        if root == "1.2.840.10008.2.16.4" { return "http://dicom.nema.org/resources/ontology/DCM" }
        return urn(root) ?? (root.contains(":") && !root.contains(" ") ? root : nil)
    }

    static func urn(_ root: String) -> String? {
        if root.split(separator: "-").map(\.count) == [8, 4, 4, 4, 12],
            root.allSatisfy({ $0.isHexDigit || $0 == "-" })
        {
            return "urn:uuid:" + root.lowercased()
        }
        let arcs = root.split(separator: ".", omittingEmptySubsequences: false)
        return arcs.count > 1 && arcs.allSatisfy(\.isDigits) ? "urn:oid:" + root : nil
    }
}

extension Substring {
    var isDigits: Bool { !isEmpty && utf8.allSatisfy { (0x30...0x39).contains($0) } }
}
