/// The mapping that comes with Cairn, after HL7's "Version 2 to FHIR" implementation guide.
enum StandardTables {
    /// One table for each resource type.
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
        deceasedDateTime = PID-29
        deceasedBoolean = PID-30 by yes-no
        extension = PID-6 as maiden-name
        extension = PID-23 as birth-place
        contact = NK1 as contact
        generalPractitioner = PD1-4 as XCN

        [Encounter]
        key = PID-18.1 PV1-44.1 if PV1-44 unless PV1-19
        key = PID-18.1 if PID-18 unless PV1-19 unless PV1-2 = N
        key = MSH-7.1 MSH-10 if MSH-9.2 = A01,A04,A05 unless PV1-19
        identifier = PV1-19 as visit-number
        subject = @Patient
        status = MSH-9.2 by event-status unless PV1-45 if MSH-9.1 = ADT
        status = MSH-9.2 by event-status if MSH-9.2 = A11,A13,A27,A38
        status = 'finished' if PV1-45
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
        period.end = PV1-45
        period.end = EVN-6 if MSH-9.2 = A03

        [AllergyIntolerance]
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
        clinicalStatus = IAM-6 by allergy-action
        clinicalStatus ?= 'A' by allergy-action

        [Condition]
        key = DG1-20.1 DG1-3.1 if DG1-20
        key = PV1-19.1 DG1-3.1 if DG1-3.1
        key = PV1-19.1 DG1-3.2 DG1-4
        identifier = DG1-20 as EI
        subject = @Patient
        encounter = @Encounter
        category = 'DG1' by condition-category
        code = DG1-3 DG1-2 DG1-4
        verificationStatus = DG1-21 by diagnosis-action
        verificationStatus = DG1-6 by diagnosis-type
        onsetDateTime = DG1-5
        asserter = DG1-16 as XCN
        recordedDate = DG1-19

        [Procedure]
        key = PR1-19.1 PR1-3.1 if PR1-19
        key = PR1-3.1 PR1-5.1
        identifier = PR1-19 as EI
        subject = @Patient
        encounter = @Encounter
        status = 'entered-in-error' if PR1-20 = D
        status ?= 'unknown'
        code = PR1-3 PR1-2 PR1-4
        performedDateTime = PR1-5
        category = PR1-6 in HL70230
        reasonCode = PR1-15

        [Coverage]
        key = IN1-3.1 IN1-2.1 IN1-36
        identifier = IN1-49 as CX
        beneficiary = @Patient
        status ?= 'active'
        type = IN1-15
        subscriber.display = IN1-16.2 IN1-16.1.1
        subscriberId = IN1-36
        class = IN1-2 as insurance-plan
        class = IN1-8 as insurance-group
        relationship = IN1-17 in HL70063
        period.start = IN1-12
        period.end = IN1-13
        payor.display = IN1-4.1
        payor.display = IN1-3.1
        payor.display ?= 'Not stated'

        [ServiceRequest]
        identifier = ORC-2 as placer
        identifier = OBR-2 as placer unless ORC-2
        identifier = ORC-3 as filler
        identifier = OBR-3 as filler unless ORC-3
        subject = @Patient
        encounter = @Encounter
        specimen = @Specimen
        supportingInfo = @Observation
        status = ORC-1 by order-control if ORC-1 = CA,CR,OC,DC,DR,OD
        status = ORC-5 by order-status
        status = ORC-1 by order-control
        status ?= 'unknown'
        intent ?= 'order'
        code = OBR-4
        priority = TQ1-9 by priority
        priority = ORC-7.6 by priority
        priority = OBR-27.6 by priority
        priority = OBR-5 by priority
        occurrenceDateTime = TQ1-7
        occurrenceDateTime = ORC-7.4.1
        occurrenceDateTime = OBR-27.4.1
        occurrenceDateTime = OBR-6
        requisition = ORC-4 as EI
        authoredOn ?= ORC-9
        requester = ORC-12 as XCN
        requester = OBR-16 as XCN
        reasonCode = OBR-31
        reasonCode = DG1-3 DG1-2 DG1-4
        note = OBR-13 as note
        note = NTE-3 as note

        [Specimen]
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
        # Before version 2.5, OBR describes the specimen.
        type = OBR-15.1 in HL70070 unless SPM
        collection.bodySite = OBR-15.4 unless SPM
        collection.collectedDateTime = OBR-7 unless SPM
        receivedTime = OBR-14 unless SPM

        [DiagnosticReport]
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
        status = OBR-25 by report-status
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
        status = OBX-11 by observation-status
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
        note = NTE-3 as note

        [MedicationRequest]
        identifier = ORC-2 as placer
        identifier = ORC-3 as filler
        subject = @Patient
        encounter = @Encounter
        supportingInformation = @Observation
        status = ORC-1 by medication-control if ORC-1 = CA,CR,OC,DC,DR,OD
        status = ORC-5 by medication-status
        status = ORC-1 by medication-control
        status ?= 'unknown'
        intent ?= 'order'
        medicationCodeableConcept = RXE-2
        medicationCodeableConcept = RXO-1
        medicationCodeableConcept.text = RXC-2.2 as lines unless RXE-2 unless RXO-1
        priority = TQ1-9 by priority
        priority = RXE-1.6 by priority
        priority = ORC-7.6 by priority
        authoredOn ?= ORC-9
        requester = ORC-12 as XCN
        reasonCode = RXE-27
        reasonCode = RXO-20 unless RXE-27
        dosageInstruction = TQ1 as encoded-dosage if RXE
        dosageInstruction = RXE as encoded-dosage unless TQ1
        dosageInstruction = TQ1 as requested-dosage if RXO unless RXE
        dosageInstruction = RXO as requested-dosage unless RXE unless TQ1
        dispenseRequest.quantity = RXE-10 RXE-11
        dispenseRequest.quantity = RXO-11 RXO-12
        dispenseRequest.numberOfRepeatsAllowed = RXE-12
        dispenseRequest.numberOfRepeatsAllowed = RXO-13
        note = RXC as component
        note = NTE-3 as note

        [Immunization]
        key = ORC-3.1 ORC-3.2 RXA-5.1 if ORC-3 unless ORC-3 = 9999
        key = RXA-3.1 RXA-5.1
        identifier = ORC-2 as placer
        identifier = ORC-3 as filler unless ORC-3 = 9999
        patient = @Patient
        encounter = @Encounter
        status = 'entered-in-error' if RXA-21 = D
        status = 'not-done' if RXA-5 = 998
        status = RXA-20 by completion-status
        status ?= 'completed'
        statusReason = RXA-18
        isSubpotent = 'true' if RXA-20 = PA
        vaccineCode = RXA-5
        occurrenceDateTime = RXA-3 strict
        recorded = ORC-9
        doseQuantity = RXA-6 RXA-7 unless RXA-6 = 999
        primarySource = RXA-9 by primary-source
        performer.actor = RXA-10 as XCN
        lotNumber = RXA-15
        expirationDate = RXA-16
        manufacturer.display = RXA-17.2
        reasonCode = RXA-19
        route = RXR-1 in HL70162
        site = RXR-2 in HL70163

        [Appointment]
        identifier = SCH-1 as placer
        identifier = SCH-2 as filler
        status = MSH-9.2 by appointment-event
        status = SCH-25 by appointment-status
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
        identifier = TXA-12 as document-number
        subject = @Patient
        context.encounter = @Encounter
        status = 'entered-in-error' if MSH-9.2 = T11
        status = TXA-19 by document-availability
        status ?= 'current'
        docStatus = TXA-17 by document-completion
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
        subject = @Patient
        status = 'current'
        type.text = 'HL7 v2 message' MSH-9.1 MSH-9.2
        context.period.start = MSH-7
        content.attachment.contentType = 'x-application/hl7-v2+er7'
        content.attachment.url = @Original
        """
}
