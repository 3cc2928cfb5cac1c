extension RecordCompression {
    /// A raw-content dictionary (RFC 8878 section 5) of FHIR R4's common elements and code systems,
    /// the most frequent last. A resource alone is too short to learn them from.
    ///
    /// Stored records refer to these bytes by position, so they MUST NOT change. Another dictionary
    /// needs an id of its own, which its frames then carry.
    static let dictionary = Array(phrases.utf8.filter { $0 != UInt8(ascii: "\n") })

    private static let phrases = #"""
        {"resourceType":"Patient","identifier":[{"use":"usual","type":{"coding":[{"system":
        "http://terminology.hl7.org/CodeSystem/v2-0203","code":"MR","display":
        "Medical Record Number"}]},"system":"urn:oid:2.16.840.1.113883.","value":"}],"active":true,
        "name":[{"use":"official","family":"","given":["],"prefix":["Dr."]}],"telecom":[{"system":
        "phone","value":"","use":"home"},{"system":"email","use":"work"}],"gender":"female",
        "birthDate":"19","deceasedDateTime":"address":[{"line":[""],"city":"","state":"",
        "postalCode":"","country":"maritalStatus":"communication":[{"language":{"coding":
        [{"system":"urn:ietf:bcp:47","managingOrganization":{"reference":"Organization/"text":
        {"status":"generated","div":"<div xmlns=\"http://www.w3.org/1999/xhtml\"><p><b></b>: </p>
        <table><tbody><tr><td></td></tr></tbody></table></div>"},"extension":[{"url":
        "http://hl7.org/fhir/StructureDefinition/","valueString":"valueCode":"valueCoding":
        "valueBoolean":false,"valueDecimal":"valueReference":{"resourceType":"Claim","status":
        "active","type":{"coding":[{"system":"http://terminology.hl7.org/CodeSystem/claim-type",
        "code":"professional"}]},"use":"claim","billablePeriod":{"start":"created":"provider":
        {"reference":"insurer":"priority":{"coding":[{"system":
        "http://terminology.hl7.org/CodeSystem/processpriority","code":"normal"}]},"facility":
        "diagnosis":[{"sequence":1,"diagnosisReference":"procedure":[{"sequence":1,
        "procedureReference":"supportingInfo":"insurance":[{"sequence":1,"focal":true,"coverage":
        {"display":"item":[{"sequence":1,"productOrService":{"coding":"servicedPeriod":
        "locationCodeableConcept":"net":{"value":"total":{"value":,"currency":
        "USD"}{"resourceType":"ExplanationOfBenefit","contained":[{"resourceType":"Coverage",
        "beneficiary":"payor":[{"resourceType":"ServiceRequest","outcome":"complete","careTeam":
        [{"sequence":1,"role":"adjudication":[{"category":
        "http://terminology.hl7.org/CodeSystem/adjudication","amount":{"value":"payment":
        {"resourceType":"AllergyIntolerance",
        "http://terminology.hl7.org/CodeSystem/allergyintolerance-clinical","criticality":
        "reaction":[{"manifestation":{"resourceType":"CarePlan","activity":[{"detail":
        "description":"note":[{"text":"bodySite":"basedOn":"specimen":"recorder":{"resourceType":
        "Immunization","status":"completed","vaccineCode":{"coding":[{"system":
        "http://hl7.org/fhir/sid/cvx","occurrenceDateTime":"primarySource":true,{"resourceType":
        "DocumentReference","status":"current","date":"author":[{"reference":"custodian":"content":
        [{"attachment":{"contentType":"text/plain; charset=utf-8","data":"},"format":{"system":
        "http://ihe.net/fhir/ValueSet/IHE.FormatCode.codesystem","context":{"encounter":
        [{"reference":{"resourceType":"MedicationRequest","status":"active","intent":"order",
        "medicationCodeableConcept":{"coding":[{"system":
        "http://www.nlm.nih.gov/research/umls/rxnorm","code":"medicationReference":"authoredOn":
        "requester":{"reference":"reasonReference":[{"reference":"dosageInstruction":
        [{"sequence":1,"timing":{"repeat":{"frequency":1,"period":1,"periodUnit":"d"}},
        "asNeededBoolean":false,"route":"doseAndRate":[{"type":{"coding":[{"system":
        "http://terminology.hl7.org/CodeSystem/dose-rate-type","code":"ordered","doseQuantity":
        {"value":{"resourceType":"Encounter","status":"finished","class":{"system":
        "http://terminology.hl7.org/CodeSystem/v3-ActCode","code":"AMB"},"participant":[{"type":
        [{"coding":[{"system":"http://terminology.hl7.org/CodeSystem/v3-ParticipationType",
        "individual":{"reference":"Practitioner?identifier=http://hl7.org/fhir/sid/us-npi|"period":
        {"start":"","end":"reasonCode":[{"coding":"location":[{"location":{"reference":
        "Location/"serviceProvider":{"resourceType":"Condition","clinicalStatus":{"coding":
        [{"system":"http://terminology.hl7.org/CodeSystem/condition-clinical","code":"active"}]},
        "verificationStatus":{"coding":[{"system":
        "http://terminology.hl7.org/CodeSystem/condition-ver-status","code":"confirmed"}]},
        "category":[{"coding":[{"system":
        "http://terminology.hl7.org/CodeSystem/condition-category","code":"encounter-diagnosis",
        "display":"Encounter Diagnosis"}]}],"http://hl7.org/fhir/sid/icd-10"onsetDateTime":
        "abatementDateTime":"recordedDate":"patient":{"reference":"Patient/{"resourceType":
        "Procedure","status":"completed","code":{"coding":[{"system":"http://snomed.info/sct",
        "code":" (procedure)"performedPeriod":{"start":"20{"resourceType":"DiagnosticReport",
        "http://terminology.hl7.org/CodeSystem/v2-0074","code":"LAB","display":"Laboratory"}]}],
        "performer":[{"reference":"Practitioner/"result":[{"reference":
        "Observation/"presentedForm":[{"contentType":"interpretation":[{"coding":[{"system":
        "http://terminology.hl7.org/CodeSystem/v3-ObservationInterpretation","referenceRange":
        [{"low":{"value":"high":{"value":"component":[{"code":{"coding":[{"system":
        "http://loinc.org","code":" [Mass/volume] in Serum or Plasma"valueCodeableConcept":
        {"coding":[{"system":"http://snomed.info/sct","code":""code":"laboratory","display":
        "Laboratory"}]}],"encounter":{"reference":"Encounter/"subject":{"reference":
        "Patient/"versionId":"1","lastUpdated":"20{"resourceType":"Observation","id":"","meta":
        {"profile":["http://hl7.org/fhir/us/core/StructureDefinition/us-core-observation"]},
        "status":"final","category":[{"coding":[{"system":
        "http://terminology.hl7.org/CodeSystem/observation-category","code":"vital-signs",
        "display":"Vital Signs"}]}],"code":{"coding":[{"system":"http://loinc.org","code":"",
        "display":""}],"text":""},"subject":{"reference":"urn:uuid:"},"encounter":{"reference":
        "urn:uuid:"},"effectiveDateTime":"20+00:00","issued":"20","valueQuantity":{"value":,"unit":
        "mg/dL","system":"http://unitsofmeasure.org","code":"
        """#
}
