/// What the walk lets pass, and what weighs less than a topic. Everything else stays.
extension UnclassifiedWalk {
    /// Longer text is prose, even where a name is expected.
    static let termBytesMax = 120

    /// Types that are of use with nothing but their `topics`, numbers and dates.
    static let coded: Set<String> = [
        "Condition", "DiagnosticReport", "Encounter", "Immunization", "MedicationAdministration",
        "MedicationDispense", "MedicationRequest", "MedicationStatement", "Observation",
        "Procedure", "ServiceRequest",
    ]
    static let topics: Set<String> = [
        "code", "contained", "medicationCodeableConcept", "medicationReference",
        "modifierExtension", "vaccineCode",
    ]
    /// Nobody can treat a patient safely without these, whatever they say.
    static let essential: [String: Set<String>] = [
        "AllergyIntolerance": ["code"],
        "AllergyIntolerance.reaction": ["substance"],
        "Patient": ["identifier", "photo"],
    ]
    /// Resources that describe who and where, not what.
    static let parties: Set<String> = [
        "Coverage", "Location", "Organization", "Patient", "Practitioner", "PractitionerRole",
        "RelatedPerson",
    ]
    /// Datatypes whose strings are names, addresses and numbers.
    static let inertTypes: Set<String> = [
        "Address", "ContactPoint", "HumanName", "SampledData",
    ]
    /// Elements that qualify a finding without stating one.
    static let qualifiers: Set<String> = [
        "category", "class", "clinicalStatus", "courseOfTherapyType",
        "dataAbsentReason", "doseNumberString", "form", "function", "interpretation", "laterality",
        "method", "modality", "priority", "referenceRange", "relationship", "role",
        "seriesDosesString", "severity", "sopClass", "verificationStatus",
    ]
    static let serials: Set<String> = [
        "distinctIdentifier", "linkId", "lotNumber", "modelNumber", "serialNumber",
    ]
    static let directions: Set<String> = [
        "bodySite", "dosage", "dosageInstruction", "route", "site", "statusReason",
    ]
    /// References whose display names a finding.
    static let reasons: Set<String> = [
        "about", "addresses", "condition", "detail", "focus", "reasonReference", "supportingInfo",
        "supportingInformation",
    ]
    /// Datatypes that cannot hold words.
    static let wordless: Set<String> = [
        "boolean", "date", "dateTime", "decimal", "instant", "integer", "oid", "positiveInt",
        "time", "unsignedInt", "uuid",
    ]

    /// R4's extensions whose presence says nothing sensitive.
    static let extensions = Set(
        """
        bodySite condition-assertedDate condition-dueTo condition-related data-absent-reason \
        display event-basedOn event-location event-partOf geolocation humanname-fathers-family \
        humanname-mothers-family humanname-own-name humanname-own-prefix iso21090-ADXP-houseNumber \
        iso21090-ADXP-postBox iso21090-ADXP-streetName iso21090-EN-qualifier \
        iso21090-EN-representation iso21090-nullFlavor iso21090-preferred language \
        observation-bodyPosition observation-gatewayDevice ordinalValue originalText \
        patient-birthPlace patient-birthTime patient-interpreterRequired patient-mothersMaidenName \
        procedure-method procedure-targetBodyStructure quantity-precision timing-dayOfMonth \
        timing-daysOfCycle timing-exact tz-code tz-offset workflow-episodeOfCare \
        workflow-supportingInfo
        """.split(separator: " ").map { "http://hl7.org/fhir/StructureDefinition/\($0)" })

    /// Whether a telecom's value is a number or a mail address, and no more.
    static func isAddress(_ text: String) -> Bool {
        OrdinaryWords.isSerial(text) || text.wholeMatch(of: /[\w.+:-]+@[\w.-]+/) != nil
    }

    /// Whether a code system is one of the standards' own, or Cairn's.
    static func isAdministrative(_ system: String) -> Bool {
        let owners = [
            "http://terminology.hl7.org/", "http://hl7.org/fhir/", "http://dicom.nema.org/",
            "http://unitsofmeasure.org", "urn:ietf:", "urn:iso:", "urn:cairn:",
        ]
        let clinical = ["/sid/", "icd", "urn:cairn:codes:", "urn:cairn:question"]
        return owners.contains { system.hasPrefix($0) }
            && !clinical.contains { system.containsBytes(of: $0) }
    }

    /// Whether the system of an identifier or a unit names no institution.
    static func isNeutral(_ system: String) -> Bool {
        ["urn:cairn:", "urn:dicom:", "http://hl7.org/fhir/sid/"].contains { system.hasPrefix($0) }
            || isAdministrative(system) || Unclassified.isStandard(system)
            || ["urn:oid:", "urn:uuid:"].contains {
                system.hasPrefix($0) && OrdinaryWords.isSerial(String(system.dropFirst($0.count)))
            }
    }

    /// Whether an extension is one of Cairn's own that hold neither typed text nor a file.
    static func isBookkeeping(_ url: String) -> Bool {
        url.hasPrefix("urn:cairn:")
            && !["reason", "comment", "file", "original"].contains { url.containsBytes(of: $0) }
    }
}
