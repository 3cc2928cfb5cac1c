extension EntryCompression {
    /// What entries of many resources have in common: folded words of FHIR R4's own codes and of
    /// common terminologies, then systems, and the frames of a quantity's groups (`PackedGroup`).
    ///
    /// Stored rows refer to these bytes by position, so they MUST NOT change.
    static let dictionary = Array((words + "\n" + systems + groups).utf8)

    private static let words = """
        entered-in-error
        cancelled
        preliminary
        official
        medical record number
        social security number
        allergy
        intolerance
        medication
        immunization vaccine injectable, preservative free
        mg/ml injection mg oral tablet
        ordered
        order
        community
        institutional
        professional
        pharmacy
        claim
        normal
        complete
        primary care practitioner
        primary performer
        outpatient hospital medical center
        inpatient
        ambulatory
        emergency
        clinical-note
        clinical note
        history and physical note
        evaluation + plan note
        text/plain
        current
        superseded
        problem-list-item
        problem list item
        encounter-diagnosis
        encounter diagnosis
        resolved
        confirmed
        social-history
        survey
        assessment of patient (regime/therapy)
         (situation)
         (finding)
         (disorder)
        encounter for general examination (procedure)
        finished
        completed
        active
         panel - blood by automated count
         [presence] in urine
         [#/volume] in blood
         [moles/volume] [mass/volume] in serum or plasma
        mmol/l
        mg/dl
        body temperature body height body weight body mass index (bmi)
        heart rate respiratory rate diastolic systolic blood pressure
        final
        laboratory
        final
        vital-signs
        vital signs
        """

    private static let systems = [
        "http://terminology.hl7.org/CodeSystem/v2-0203|MR|", "\u{1}\u{1}http://snomed.info/sct",
        "\u{B}beneficiary\u{9}\u{4}\u{1}Patient ", "\u{7}patient\u{9}\u{4}\u{1}Patient ",
        "\u{7}subject\u{9}\u{4}\u{1}Patient ", "\u{9}performer\u{E}\u{4}\u{1}Practitioner ",
        "\u{9}requester\u{E}\u{4}\u{1}Practitioner ", "\u{8}_content\u{1}\u{5}",
        "\u{6}status\u{1F}\u{1}\u{1}http://hl7.org/fhir/fm-status\u{6}active",
        "\u{6}intent$\u{1}\u{1}http://hl7.org/fhir/request-intent\u{5}order",
        "\u{6}status$\u{1}\u{1}http://hl7.org/fhir/request-status\u{9}completed",
        "\u{1}\0http://hl7.org/fhir/StructureDefinition/vitalsigns",
        "\u{1}\0http://hl7.org/fhir/uv/ips/StructureDefinition/",
        "\u{1}\0http://hl7.org/fhir/us/core/StructureDefinition/us-core-observation-lab",
        "diagnosticreport-note documentreference", "\u{1}\0Organization/ Practitioner/",
        "\u{1}\0Encounter/ ledger/",
    ].joined()

    private static let groups = [
        "\u{6}\u{1}1\u{1}\u{3}\u{10}\0\0\0\0\0\0\0\0", "\u{6}1:unit\u{1}\u{6}",
        "\u{6}\u{1}v\u{1}\u{3}\u{10}", "\u{1}c\u{2}\u{1}\u{1}\u{5}mg/dL", "\u{1}\u{3}\u{10}",
        "\u{1}0\u{12}\u{1}\u{1}http://loinc.org",
    ].joined()
}
