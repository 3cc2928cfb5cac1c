/// The mapping that comes with Cairn, after HL7's "Version 2 to FHIR" implementation guide.
enum StandardTables {
    /// What some senders write for a date that they do not have.
    private static let noDate = "00000000,00000000000000,99999999"
    /// HL7 table 0725, without EVN.
    private static let moods = "APT,ARQ,EVN.CRT,EXP,INT,PRMS,PRP,RQO"
    /// The message types without a mapping whose ORC is about an order that Cairn may have.
    private static let isAnswer = "if MSH-9.1 = ORR,ORL,ORG,ORI,ORP,OSU,RRE,RGV"
    /// The codes by which sensitivity rules judge a document.
    private static let topics = [
        "DG1-3 DG1-2 DG1-4", "PR1-3 PR1-2 PR1-4", "PRB-3", "GOL-3", "OBR-4", "RXE-2", "RXG-4",
        "RXO-1",
    ]
    .map { "context.event = \($0)" }.joined(separator: "\n")

    /// One table for each kind of record; `orders` has the others.
    static let resources = """
        [Patient]
        identifier = PID-3 as patient-id
        identifier = PID-2 as patient-id unless PID-3
        name = PID-5 as XPN
        name = PID-9 as XPN
        birthDate = PID-7 strict
        gender = PID-8 by sex
        address = PID-11 as XAD
        telecom = PID-13 as XTN
        telecom = PID-14 as XTN
        communication.language = PID-15
        maritalStatus = PID-16 by marital-status
        maritalStatus = PID-16
        multipleBirthInteger = PID-25 unless PID-24 = N
        multipleBirthBoolean = PID-24 by yes-no
        deceasedDateTime = PID-29 strict if PID-29 unless PID-29 = \(noDate)
        deceasedBoolean = PID-30 by yes-no strict
        deceasedBoolean = PID-30 by yes-no
        deceasedDateTime = PID-29
        check = PID-29 'dates a death that PID-30 denies' if PID-30 = N,NO unless PID-29 = \(noDate)
        meta.security = PD1-12 by protection
        meta.security = 'R' by confidentiality if ARV-3 = ALL,DEM,PID-7,PID-17
        extension = PID-6 as maiden-name
        extension = PID-23 as birth-place
        contact = NK1 as contact
        generalPractitioner = PD1-4 as XCN

        [Encounter]
        \(labels)
        key = PID-18.1 PV1-44.1 if PV1-44 unless PV1-19
        key = PID-18.1 if PID-18 unless PV1-19 unless PV1-2 = N
        key = MSH-7.1 MSH-10 if MSH-9.2 = A01,A04,A05 unless PV1-19
        identifier = PV1-19 as visit-number
        subject = @Patient
        status = MSH-9.2 by event-status unless PV1-45 if MSH-9.1 = ADT
        status = MSH-9.2 by event-status if MSH-9.2 = A11,A13,A23,A27,A38
        status = 'finished' if PV1-45 unless MSH-9.2 = A16,A25
        meta.security = 'R' by confidentiality if PV1-16 unless PV1-16 = N,NO,0,FALSE,NONE
        meta.security = 'R' by confidentiality if ARV-3 = LOC
        status ?= PV1-2 by class-status
        status ?= 'unknown'
        class = PV1-2 by patient-class
        class = PV1-2 in HL70004
        class ?= 'U' in HL70004
        type = PV1-4 in HL70007
        serviceType = PV1-10 in HL70069
        priority = PV2-25 in HL70217
        reasonCode = PV2-3
        location = PV1-3 as location
        participant = PV1-7 as attender
        participant = PV1-8 as referrer
        participant = PV1-9 as consultant
        participant = PV1-17 as admitter
        hospitalization.admitSource = PV1-14 in HL70023
        hospitalization.dischargeDisposition = PV1-36 in HL70112
        period.start = PV1-44
        period.end = '""' if MSH-9.2 = A13
        period.end = PV1-45 unless MSH-9.2 = A16,A25
        period.end = EVN-6 if MSH-9.2 = A03

        [AllergyIntolerance]
        \(labels)
        key = AL1-3.1 AL1-3.3 if AL1-3.1
        key = IAM-3.1 IAM-3.3 if IAM-3.1
        key = AL1-3.2 IAM-3.2
        patient = @Patient
        code = AL1-3
        code = IAM-3
        category = AL1-2 by allergen-type
        category = IAM-2 by allergen-type
        criticality = AL1-4 by allergy-criticality
        criticality = IAM-4 by allergy-criticality
        reaction.manifestation = AL1-5 as text
        reaction.manifestation = IAM-5 as text
        reaction.severity = AL1-4 by allergy-severity if AL1-5
        reaction.severity = IAM-4 by allergy-severity if IAM-5
        onsetDateTime = AL1-6
        onsetDateTime = IAM-11
        type = IAM-9 by allergy-type
        note = IAM-8 as note
        note = NTE-3 as note
        check = IAM-6 by allergy-action
        verificationStatus = IAM-17 by allergy-verification strict
        verificationStatus = '""' if IAM-6 = A
        clinicalStatus = 'D' by allergy-action if IAM-6 = D
        clinicalStatus = 'D' by allergy-action if IAM-22
        clinicalStatus = IAM-17 by allergy-status strict
        clinicalStatus = IAM-6 by allergy-action strict
        clinicalStatus ?= 'A' by allergy-action

        [Condition]
        \(labels)
        key = DG1-20.1 DG1-3.1 if DG1-20
        key = PV1-19.1 DG1-3.1 if DG1-3.1
        key = PV1-19.1 DG1-3.2 DG1-4
        identifier = DG1-20 as EI
        subject = @Patient
        encounter = @Encounter
        category = 'DG1' by condition-category
        code = DG1-3 DG1-2 DG1-4
        verificationStatus = DG1-21 by diagnosis-action strict
        verificationStatus = DG1-6 by diagnosis-type strict
        verificationStatus = '""' if DG1-21 = A
        onsetDateTime = DG1-5
        asserter = DG1-16 as XCN
        recordedDate = DG1-19
        note = NTE-3 as note

        [Problem]
        \(labels)
        key = 'PRB' PRB-4.1 PRB-4.2 if PRB-4.1
        key = 'PRB' PRB-3.1 PRB-3.3 if PRB-3.1
        key = 'PRB' PRB-3.2
        check = PRB-28 'is a mood other than EVN' unless PRB-28 = EVN
        identifier = PRB-4 as EI
        subject = @Patient
        category = 'PRB' by condition-category
        category = PRB-10
        code = PRB-3
        verificationStatus = 'DE' by problem-action if MSH-9.2 = PC3 unless PRB-1 = UC,LI,UN
        verificationStatus = PRB-1 by problem-action strict
        verificationStatus = PRB-13 by problem-confirmation strict
        verificationStatus = '""' if PRB-1 = AD
        clinicalStatus = PRB-14 by problem-status strict
        clinicalStatus = 'Resolved' by problem-status if PRB-9
        severity = PRB-26
        onsetDateTime = PRB-16
        onsetString = PRB-17
        abatementDateTime = PRB-9 strict
        recordedDate = PRB-7
        recordedDate ?= PRB-2
        note = PRB-19 as certainty
        note = NTE-3 as note

        [Procedure]
        \(labels)
        key = PR1-19.1 PR1-3.1 if PR1-19
        key = PR1-3.1 PR1-5.1
        identifier = PR1-19 as EI
        subject = @Patient
        encounter = @Encounter
        status = PR1-20 by action strict
        status = 'unknown' if PR1-20 = A
        status ?= 'unknown'
        code = PR1-3 PR1-2 PR1-4
        performedDateTime = PR1-5
        category = PR1-6 in HL70230
        reasonCode = PR1-15
        note = NTE-3 as note

        [Coverage]
        \(labels)
        key = IN1-3.1 IN1-2.1 IN1-36
        identifier = IN1-49 as CX
        beneficiary = @Patient
        status = IN1-55 by coverage-action strict
        status ?= 'active'
        type = IN1-15
        subscriber.display = IN1-16.2 IN1-16.1.1
        subscriberId = IN1-36
        class = IN1-2 as insurance-plan
        class = IN1-8 as insurance-group
        relationship = IN1-17 in HL70063
        period.start = IN1-12
        period.end = IN1-13 strict unless IN1-13 = \(noDate)
        payor.display = IN1-4.1
        payor.display = IN1-3.1
        payor.display ?= 'Not stated'

        [Specimen]
        \(labels)
        key = SPM-2.2.1 SPM-4.1 if SPM-2.2
        key = SPM-2.1.1 SPM-4.1 SPM-17.1.1 if SPM-2
        key = OBR-3.1 OBR-2.1 OBR-15.1 OBR-15.4 OBR-7.1 unless SPM
        key = OBR-3.1 OBR-2.1 SPM-1 SPM-4.1 SPM-17.1.1
        identifier = SPM-2.1 as placer
        identifier = SPM-2.2 as filler
        subject = @Patient
        type = SPM-4 in HL70487
        collection.method = SPM-7 in HL70488
        collection.bodySite = SPM-8
        collection.collectedDateTime = SPM-17.1
        receivedTime = SPM-18
        check = SPM-11 'marks a control sample or a pool' if SPM-11 = B,C,E,F,G,L,O,Q,V
        status = 'unsatisfactory' if SPM-21
        status = 'unsatisfactory' if SPM-23 = I
        status = SPM-20 by specimen-availability strict
        condition = SPM-24 in HL70493
        note = SPM-21 as rejection
        # Before version 2.5, OBR describes the specimen.
        type = OBR-15.1 in HL70070 unless SPM
        collection.bodySite = OBR-15.4 unless SPM
        collection.collectedDateTime = OBR-7 unless SPM
        receivedTime = OBR-14 unless SPM

        [DiagnosticReport]
        \(labels)
        key = OBR-3.1 OBR-3.2 OBR-4.1 OBR-26.2 if OBR-3
        key = ORC-3.1 ORC-3.2 OBR-4.1 OBR-26.2 if ORC-3
        key = OBR-2.1 ORC-2.1 OBR-4.1 OBR-7.1 if OBR-7
        key = MSH-7.1 MSH-10 OBR-4.1
        meta.source ?= 'urn:cairn:hl7v2'
        identifier = OBR-2 as placer
        identifier = ORC-2 as placer unless OBR-2
        identifier = OBR-3 as filler
        identifier = ORC-3 as filler unless OBR-3
        subject = @Patient
        encounter = @Encounter
        basedOn = @ServiceRequest
        specimen = @Specimen
        check = ORC-1 'cancels a report that OBR-25 does not' if ORC-1 = CA,CR,OC if OBR-25 = F,C
        check = ORC-5 'cancels a report that OBR-25 does not' if ORC-5 = CA,ER if OBR-25 = F,C
        check = ORC-5 by order-status unless OBR-25
        status = 'cancelled' if ORC-1 = CA,CR,OC
        status = 'cancelled' if ORC-5 = CA
        status = OBR-25 by report-status strict
        status ?= 'unknown'
        category = OBR-24 in HL70074
        code = OBR-4
        effectivePeriod.start = OBR-7 if OBR-8
        effectivePeriod.end = OBR-8
        effectiveDateTime = OBR-7
        effectiveDateTime = SPM-17.1 unless OBR-8
        issued = OBR-22
        resultsInterpreter = OBR-32.1 as CNN
        conclusion = NTE-3 as lines

        [Observation]
        \(labels)
        key = OBX-3.2 OBX-4 if OBR-4 unless OBX-3.1
        key = OBX-3.1 OBX-4 if OBR-4
        key = OBX-3.2 OBX-4 OBX-14.1 if OBX-14 unless OBX-3.1
        key = OBX-3.1 OBX-4 OBX-14.1 if OBX-14
        key = OBX-3.1 OBX-4 MSH-7.1
        identifier = OBX-21 as EI
        subject = @Patient
        encounter = @Encounter
        basedOn = @ServiceRequest
        partOf = @Immunization
        specimen = @Specimen
        check = OBX-22 'is a mood other than EVN' if OBX-22 = \(moods)
        status = 'entered-in-error' if OBX-31 = D
        status = OBX-11 by observation-status strict
        status ?= 'unknown'
        code = OBX-3
        code = OBR-4 if OBX-2 = TX,FT
        category ?= OBX-3 by observation-category
        category ?= OBR-24 by observation-category
        category ?= 'LAB' by observation-category if OBR-4 if OBX-2 = NM,SN unless OBR-24
        referenceRange = OBX-7 OBX-6
        interpretation = OBX-8 in HL70078
        effectiveDateTime = OBX-14
        effectiveDateTime = OBR-7
        effectiveDateTime = SPM-17.1
        performer = OBX-16 as XCN
        performer = OBX-23 as XON
        method = OBX-17
        bodySite = OBX-20
        note = SPM-21 as rejection
        note = SPM-24 as specimen-condition
        note = NTE-3 as note

        [Appointment]
        \(labels)
        identifier = SCH-1 as placer
        identifier = SCH-2 as filler
        status = MSH-9.2 by appointment-event
        status = SCH-25 by appointment-status strict
        status ?= 'booked'
        reasonCode = SCH-7 in HL70276
        appointmentType = SCH-8 in HL70277
        serviceType = AIS-3
        start = TQ1-7
        start = SCH-11.4
        start = AIS-4
        start = AIG-8
        start = AIL-6
        start = AIP-6
        end = TQ1-8
        end = SCH-11.5
        minutesDuration = SCH-9 SCH-10 as minutes
        minutesDuration = AIS-7 AIS-8 as minutes
        minutesDuration = TQ1-13.1 TQ1-13.2 as minutes
        comment = NTE-3 as lines
        participant = PID as booked-patient
        participant = AIP-3 as booked-person
        participant = AIL-3 as booked-place

        [DocumentReference]
        \(labels)
        identifier = TXA-12 as document-number
        subject = @Patient
        context.encounter = @Encounter
        status = 'entered-in-error' if MSH-9.2 = T11
        status = TXA-19 by document-availability strict
        status ?= 'current'
        docStatus = TXA-17 by document-completion strict
        type = TXA-2 in HL70270
        type = OBX-3
        context.period.start = TXA-4
        date = TXA-6
        author = TXA-9 as XCN
        author = TXA-5 as XCN unless TXA-9
        authenticator = TXA-10 as XCN
        authenticator = TXA-22 as XCN
        securityLabel = TXA-18 in HL70272
        description = TXA-25
        relatesTo = TXA-13 as replaces if MSH-9.2 = T09,T10
        relatesTo = TXA-13 as appends if MSH-9.2 = T05,T06
        content.attachment.title ?= 'The message has no content'

        # The DocumentReference for a message of any other type.
        [Message]
        \(labels)
        subject = @Patient
        status = 'current'
        type.text = 'HL7 v2 message' MSH-9.1 MSH-9.2
        description = 'HL7 v2 message' MSH-9.1 MSH-9.2 '(not mapped: stored only as a document)'
        check = ORC-1 'ends an order, and has no mapping here' if ORC-1 = \(endings) \(isAnswer)
        check = ORC-5 'ends an order, and has no mapping here' if ORC-5 = CA,DC,HD,RP \(isAnswer)
        \(topics)
        context.event = OBX-3
        context.period.start = MSH-7
        content.attachment.contentType = 'x-application/hl7-v2+er7'
        content.attachment.url = @Original

        # The DocumentReference for the clinical segments that no rule has read.
        [Segments]
        \(labels)
        key = 'segments' PV1-19.1 OBR-3.1
        subject = @Patient
        status = 'current'
        type.text = 'HL7 v2 segments'
        context.encounter = @Encounter
        context.related = @Records
        \(topics)
        context.period.start = MSH-7
        """
}
