extension StandardTables {
    /// The codes of ORC-1 that end or suspend an order, whatever ORC-5 says.
    static let endings = "CA,CR,OC,UA,DC,DR,OD,RP,RQ,RU,HD,HR,OH"
    /// DICOM's codes, which IHE puts in OBR-24, except those that HL7 uses otherwise.
    private static let modalities = "BMD,CR,CT,DX,ES,IO,IVUS,MG,MR,NM,OCT,OPT,PX,RF,RG,US,XA"
    private static let imaging = modalities + ",RAD,CUS,MRI,NMR,NMS,OUS,PET,RUS,RX,VUS,XR,XRC"

    /// A code of ORC-1 that says "unable to" leaves the status open, and needs ORC-5.
    private static func orderStatus(_ kind: String) -> String {
        """
        check = ORC-1 by \(kind)-control unless ORC-1 = DE,UC,UD,UH,UM,UR,UX
        status = ORC-1 by \(kind)-control if ORC-1 = \(endings) unless ORC-5 = CA,CM,DC,ER
        status = ORC-1 by \(kind)-control if ORC-1 = CA,CR,OC,DC,DR,OD
        status = ORC-5 by \(kind)-status strict unless ORC-1 = OK
        status = ORC-5 by \(kind)-status strict unless ORC-5 = A,IP,SC
        status = ORC-1 by \(kind)-control strict unless ORC-1 = OK
        # An acceptance may arrive after the order has ended.
        status ?= ORC-1 by \(kind)-control if ORC-1 = OK
        status ?= 'unknown'
        note = ORC-25 as status-modifier
        """
    }

    /// Where IHE's "Procedure Scheduled" has what IPC has since version 2.5.
    private static func imagingOrder(_ condition: String) -> String {
        """
        identifier = OBR-18 as accession \(condition) unless IPC-1
        orderDetail = OBR-19 in urn:cairn:dicom:requested-procedure-id \(condition) unless IPC-2
        orderDetail = OBR-20 in urn:cairn:dicom:step-id \(condition) unless IPC-4
        """
    }

    /// An RXA that has no status and no reason for refusal reports a dose that was given.
    private static let administrationStatus = """
        check = RXA-18 'refuses a dose that RXA-20 calls complete' if RXA-20 = CP
        check = ORC-1 'cancels what RXA reports as given' if ORC-1 = CA,CR,OC \(isGiven)
        check = ORC-5 'cancels what RXA reports as given' if ORC-5 = CA,ER \(isGiven)
        status = RXA-21 by action strict
        status = 'not-done' if RXA-5 = 998 unless MSH-9.1 = RAS
        status = 'stopped' if RXA-20 = PA if MSH-9.1 = RAS
        status = RXA-20 by completion-status strict
        status = 'not-done' if RXA-18
        status = 'unknown' if RXA-6 = 0 if MSH-9.1 = RAS
        status = 'completed' if RXA-21 = A
        status ?= 'completed'
        statusReason = RXA-18
        statusReason = '""' if RXA-20 = CP
        """
    private static let isGiven = "unless RXA-21 = D unless RXA-20 = RE,NA unless RXA-18"

    /// The tables of orders, and of what is given and dispensed.
    static let orders = """
        [ServiceRequest]
        \(labels)
        identifier = ORC-2 as placer
        identifier = OBR-2 as placer unless ORC-2
        identifier = ORC-3 as filler
        identifier = OBR-3 as filler unless ORC-3
        subject = @Patient
        encounter = @Encounter
        specimen = @Specimen
        supportingInfo = @Observation
        status = 'revoked' if OBR-25 = X
        \(orderStatus("order"))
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
        category ?= 'RAD' by order-category if MSH-9.1 = OMI
        category ?= 'RAD' by order-category if IPC
        category ?= 'RAD' by order-category if ZDS-1.4 = DICOM
        category ?= 'RAD' by order-category if OBR-24 = \(imaging)
        identifier = IPC-1 as accession
        identifier = IPC-3 as study-uid
        orderDetail = IPC-5.1 in DCM
        orderDetail = IPC-2.1 in urn:cairn:dicom:requested-procedure-id
        orderDetail = IPC-4.1 in urn:cairn:dicom:step-id
        orderDetail = IPC-9 in urn:cairn:dicom:station-ae
        identifier = ZDS-1 as study-uid if ZDS-1.4 = DICOM unless IPC-3
        identifier = ZDS-1 as study-uid if OBR-24 = \(imaging) unless IPC-3
        orderDetail = OBR-24.1 in DCM if OBR-24 = \(modalities) unless IPC-5
        orderDetail = OBR-24.1 in DCM if ZDS-1.4 = DICOM unless OBR-24 = \(imaging) unless IPC-5
        orderDetail = OBR-24 by modality unless IPC-5
        \(imagingOrder("if OBR-24 = \(imaging)"))
        \(imagingOrder("if ZDS-1.4 = DICOM unless OBR-24 = \(imaging)"))
        note = OBR-13 as note
        note = NTE-3 as note

        [MedicationRequest]
        \(labels)
        identifier = ORC-2 as placer
        identifier = ORC-3 as filler
        subject = @Patient
        encounter = @Encounter
        supportingInformation = @Observation
        \(orderStatus("medication"))
        statusReason = ORC-16
        substitution.allowedBoolean = RXO-9 by substitution
        intent ?= 'order'
        medicationCodeableConcept = RXE-2
        medicationCodeableConcept = RXO-1
        medicationCodeableConcept.text = RXC-2.2 as lines unless RXE-2 unless RXO-1
        priority = TQ1-9 by priority
        priority = RXE-1.6 by priority
        priority = ORC-7.6 by priority
        authoredOn ?= ORC-9
        requester = ORC-12 as XCN
        reasonCode = DG1-3 DG1-2 DG1-4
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
        note = 'Needs human review' as note if RXO-16 = Y unless RXE
        note = 'Needs human review' as note if RXE-20 = Y
        note = RXC as component
        note = NTE-3 as note

        [Immunization]
        \(labels)
        key = ORC-3.1 ORC-3.2 RXA-5.1 if ORC-3 unless ORC-3 = 9999
        key = RXA-3.1 RXA-5.1
        identifier = ORC-2 as placer
        identifier = ORC-3 as filler unless ORC-3 = 9999
        patient = @Patient
        encounter = @Encounter
        \(administrationStatus)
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

        [MedicationAdministration]
        \(labels)
        key = ORC-2.1 RXA-1 RXA-2 RXA-3.1 RXA-5.1 if ORC-2 if RXA-5.1
        key = ORC-3.1 RXA-1 RXA-2 RXA-3.1 RXA-5.1 if RXA-5.1
        key = ORC-2.1 RXA-1 RXA-2 RXA-3.1 RXA-5.2
        subject = @Patient
        context = @Encounter
        request = @MedicationRequest
        supportingInformation = @Observation
        \(administrationStatus)
        medicationCodeableConcept = RXA-5
        effectivePeriod.start = RXA-3 strict if RXA-4 unless RXA-4 is RXA-3
        effectivePeriod.end = RXA-4 if RXA-4 unless RXA-4 is RXA-3
        effectiveDateTime = RXA-3 strict
        performer.actor = RXA-10 as XCN
        reasonCode = RXA-19
        dosage = RXA as given-dose if RXA-6 unless RXA-6 = 999 unless RXA-12
        note = RXA as given-rate if RXA-12
        note = RXA as given-strength if RXA-13
        note = 'Partially administered' as note if RXA-20 = PA
        note = RXA-9 as coded-note
        note = RXC as component
        note = NTE-3 as note

        [given-dose]
        dose = RXA-6 RXA-7 strict
        route = RXR-1 in HL70162
        site = RXR-2 in HL70550

        [given-rate]
        text = 'Rate:' RXA-6 RXA-7.1 'per' RXA-12 RXR-1.1

        [given-strength]
        text = 'Strength:' RXA-13 RXA-14.1

        [MedicationDispense]
        \(labels)
        key = ORC-2.1 RXD-7 RXD-1 RXD-3.1 RXD-2.1 if ORC-2 if RXD-2.1
        key = ORC-3.1 RXD-7 RXD-1 RXD-3.1 RXD-2.1 if RXD-2.1
        key = ORC-2.1 RXD-7 RXD-1 RXD-3.1 RXD-2.2
        subject = @Patient
        context = @Encounter
        authorizingPrescription = @MedicationRequest
        supportingInformation = @Observation
        status = ORC-1 by dispense-control
        status = ORC-5 by dispense-status strict
        status = 'unknown' if RXD-4 = 0
        status ?= 'completed'
        medicationCodeableConcept = RXD-2
        whenHandedOver = RXD-3 strict
        quantity = RXD-4 RXD-5
        performer.actor = RXD-10 as XCN
        substitution.wasSubstituted = RXD-11 by substitution
        dosageInstruction.route = RXR-1 in HL70162
        dosageInstruction.additionalInstruction = RXD-15
        note = RXD as dispensed-strength if RXD-16
        note = 'Needs human review' as note if RXD-14 = Y
        note = RXD-9 as note
        note = RXC as component
        note = NTE-3 as note

        [dispensed-strength]
        text = 'Strength:' RXD-16 RXD-17.1

        [Referral]
        \(labels)
        key = 'RF1' RF1-6.1 RF1-6.2 if RF1-6
        key = 'RF1' MSH-7.1 MSH-10
        check = MSH-9.2 'changes a referral, and needs RF1-6' if MSH-9.2 = I13,I14 unless RF1-6
        identifier = RF1-6 as EI
        identifier = RF1-11 as EI
        subject = @Patient
        encounter = @Encounter
        status = RF1-25 by action strict
        status = 'revoked' if MSH-9.2 = I14
        status = RF1-1 by referral-status strict
        status ?= 'active' if MSH-9.2 = I12
        status ?= 'unknown'
        intent ?= 'order'
        category = 'REF' by order-category
        code = RF1-3 in HL70281
        code ?= 'REF' by order-category
        orderDetail = PR1-3 PR1-2 PR1-4
        priority = RF1-2 by priority
        occurrencePeriod.start = RF1-7
        occurrencePeriod.end = RF1-8 strict
        authoredOn ?= RF1-9
        requester = PRD as referring
        performer = PRD as referred-to
        reasonCode = RF1-10 in HL70336
        reasonCode = RF1-14 as text
        reasonCode = DG1-3 DG1-2 DG1-4
        note = RF1-24 as note
        note = NTE-3 as note

        [referring]
        display = PRD-2.5 PRD-2.2 PRD-2.1.1 if PRD-1 = RP
        display = PRD-10.1 if PRD-1 = RP

        [referred-to]
        display = PRD-2.5 PRD-2.2 PRD-2.1.1 if PRD-1 = RT
        display = PRD-10.1 if PRD-1 = RT
        """
}
