extension StandardTables {
    private static let terms = "http://terminology.hl7.org/CodeSystem/"

    /// The code maps that rules apply with `by`, and those of `Conversions`.
    static let codes = """
        [codes system]
        LN = http://loinc.org
        LOINC = http://loinc.org
        SCT = http://snomed.info/sct
        SNOMED, SNOMEDCT, SNOMED-CT = http://snomed.info/sct
        UCUM = http://unitsofmeasure.org
        I10 = http://hl7.org/fhir/sid/icd-10
        ICD10, ICD-10 = http://hl7.org/fhir/sid/icd-10
        I10C = http://hl7.org/fhir/sid/icd-10-cm
        ICD10CM, ICD-10-CM = http://hl7.org/fhir/sid/icd-10-cm
        I9C = http://hl7.org/fhir/sid/icd-9-cm
        I9, I9CDX, ICD9, ICD-9 = http://hl7.org/fhir/sid/icd-9-cm
        C4 = http://www.ama-assn.org/go/cpt
        CPT, CPT4 = http://www.ama-assn.org/go/cpt
        CVX = http://hl7.org/fhir/sid/cvx
        MVX = http://hl7.org/fhir/sid/mvx
        NDC = http://hl7.org/fhir/sid/ndc
        RXNORM = http://www.nlm.nih.gov/research/umls/rxnorm
        RXN = http://www.nlm.nih.gov/research/umls/rxnorm
        WC = http://www.whocc.no/atc
        DCM = http://dicom.nema.org/resources/ontology/DCM
        MDC = urn:iso:std:iso:11073:10101
        NCIT = http://ncicb.nci.nih.gov/xml/owl/EVS/Thesaurus.owl
        HL70078 = \(terms)v3-ObservationInterpretation

        [codes media-type]
        PDF = application/pdf
        JPEG, JPG = image/jpeg
        PNG = image/png
        GIF = image/gif
        TIFF = image/tiff
        RTF = application/rtf
        HTML = text/html
        XML, x-hl7-cda-level-one = application/xml
        DICOM = application/dicom
        plain = text/plain

        [codes yes-no]
        Y = true
        N = false

        [codes sex]
        F = female
        M = male
        O = other
        A, N = other
        U = unknown
        Female = female
        Male = male

        [codes name-type]
        L = official
        D = usual
        M = maiden
        N = nickname
        S = anonymous
        TEMP = temp
        BAD, NOUSE = old

        [codes address-use]
        H = home
        B, O = work
        C = temp
        BA = old
        BI = billing

        [codes address-type]
        M, SH = postal

        [codes equipment]
        PH, CP, SAT = phone
        FX = fax
        BP = pager
        Internet, X.400 = email
        MD, TDD, TTY = other

        [codes telecom-use]
        PRN, ORN, VHN = home
        WPN = work
        PRS = mobile

        [codes marital-status]
        A = \(terms)v3-MaritalStatus|L|Legally Separated
        D = \(terms)v3-MaritalStatus|D|Divorced
        M = \(terms)v3-MaritalStatus|M|Married
        S = \(terms)v3-MaritalStatus|S|Never Married
        W = \(terms)v3-MaritalStatus|W|Widowed
        P = \(terms)v3-MaritalStatus|T|Domestic partner

        [codes patient-class]
        E = \(terms)v3-ActCode|EMER|emergency
        I = \(terms)v3-ActCode|IMP|inpatient encounter
        O = \(terms)v3-ActCode|AMB|ambulatory
        P = \(terms)v3-ActCode|PRENC|pre-admission

        [codes event-status]
        A01, A02, A06, A07, A13, A22 = in-progress
        A03 = finished
        A04, A05, A14 = planned
        A11, A27, A38 = cancelled
        A21 = onleave

        [codes class-status]
        E, I, O, R, B = in-progress
        P = planned

        [codes participation]
        ATND = \(terms)v3-ParticipationType|ATND|attender
        REF = \(terms)v3-ParticipationType|REF|referrer
        CON = \(terms)v3-ParticipationType|CON|consultant
        ADM = \(terms)v3-ParticipationType|ADM|admitter

        [codes allergen-type]
        DA = medication
        FA = food
        EA, AA, PA, LA = environment

        [codes allergy-criticality]
        SV = high
        MI = low

        [codes allergy-severity]
        SV = severe
        MO = moderate
        MI = mild

        [codes allergy-action]
        A, U = \(terms)allergyintolerance-clinical|active
        D = \(terms)allergyintolerance-clinical|inactive

        [codes condition-category]
        DG1 = \(terms)condition-category|encounter-diagnosis

        [codes diagnosis-action]
        D = \(terms)condition-ver-status|entered-in-error

        [codes diagnosis-type]
        A, W = \(terms)condition-ver-status|provisional
        F = \(terms)condition-ver-status|confirmed

        [codes coverage-class]
        plan = \(terms)coverage-class|plan
        group = \(terms)coverage-class|group

        # Units of time.
        [codes seconds]
        s, sec, seconds = 1
        m, min, mins, minute, minutes = 60
        h, hr, hour, hours = 3600

        [codes order-control]
        NW, OK, AF, RL, RO, RQ, PY = active
        CA, CR, OC, DC, DR, OD, DF = revoked
        HD, HR, OH = on-hold
        FU = completed

        [codes order-status]
        A, IP, SC = active
        CA, DC, RP = revoked
        CM = completed
        HD = on-hold
        ER = entered-in-error

        [codes medication-control]
        NW, OK, AF, RL, RO, RQ, PY = active
        CA, CR, OC, DF = cancelled
        DC, DR, OD = stopped
        HD, HR, OH = on-hold

        [codes medication-status]
        A, IP, SC = active
        CA = cancelled
        DC, RP = stopped
        CM = completed
        HD = on-hold
        ER = entered-in-error

        [codes priority]
        S = stat
        A = asap
        R = routine

        [codes report-status]
        F = final
        C = corrected
        P = preliminary
        M = preliminary
        R = partial
        A = partial
        I = registered
        O, S, N = registered
        X = cancelled

        [codes observation-status]
        F = final
        U, V = final
        C = corrected
        A = amended
        B = amended
        P = preliminary
        R, S = preliminary
        I = registered
        O = registered
        X = cancelled
        N = cancelled
        W = entered-in-error
        D = entered-in-error

        # By diagnostic service section (OBR-24), and by the LOINC codes of vital signs.
        [codes observation-category]
        LAB, BG, BLB, CH, CP, HM, IMM, MB, MCB = \(terms)observation-category|laboratory
        MYC, OSL, SP, SR, TX, VR = \(terms)observation-category|laboratory
        RAD, CT, CUS, NMR, NMS, OUS, RUS, RX, VUS, XRC = \(terms)observation-category|imaging
        8867-4, 9279-1, 8310-5, 8302-2, 29463-7 = \(terms)observation-category|vital-signs
        8480-6, 8462-4, 39156-5, 59408-5, 9843-4 = \(terms)observation-category|vital-signs
        2708-6, 85354-9, 3141-9 = \(terms)observation-category|vital-signs

        [codes completion-status]
        CP, PA = completed
        RE, NA = not-done

        [codes primary-source]
        00 = true
        01, 02, 03, 04, 05, 06, 07, 08 = false

        [codes appointment-event]
        S15, S16 = cancelled
        S17 = entered-in-error
        S26 = noshow

        [codes appointment-status]
        Pending = pending
        Waitlist = waitlist
        Booked, Overbook = booked
        Started = checked-in
        Complete = fulfilled
        Cancelled, Discontinued, Dc = cancelled
        Deleted = entered-in-error
        Noshow = noshow

        [codes document-availability]
        AV = current
        OB = superseded
        CA = entered-in-error

        [codes document-completion]
        AU, LA = final
        DI, DO, IN, IP, PA = preliminary
        """
}
