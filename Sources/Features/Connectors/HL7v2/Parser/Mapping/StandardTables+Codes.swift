extension StandardTables {
    static let terms = "http://terminology.hl7.org/CodeSystem/"
    private static let snomed = "http://snomed.info/sct"
    private static let dicom = "http://dicom.nema.org/resources/ontology/DCM"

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
        DCM = \(dicom)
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
        Y, Yes, True, 1 = true
        N, No, False, 0 = false
        U, UNK = -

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

        [codes participation]
        ATND = \(terms)v3-ParticipationType|ATND|attender
        REF = \(terms)v3-ParticipationType|REF|referrer
        CON = \(terms)v3-ParticipationType|CON|consultant
        ADM = \(terms)v3-ParticipationType|ADM|admitter

        [codes allergen-type]
        DA = medication
        FA = food
        EA, AA, PA, LA = environment

        [codes allergy-type]
        AL = allergy
        IN = intolerance

        [codes no-allergy]
        NKA, No known allergy, No known allergies = \(snomed)|716186003|No known allergy
        160244002, None, None known, Nil known = \(snomed)|716186003|No known allergy
        No allergies, No known active allergies = \(snomed)|716186003|No known allergy
        NKDA, No known drug allergy = \(snomed)|409137002|No known drug allergy
        No known drug allergies = \(snomed)|409137002|No known drug allergy
        NKMA, No known medication allergies = \(snomed)|409137002|No known drug allergy
        NKFA, No known food allergies = \(snomed)|429625007|No known food allergy
        No known environmental allergies = \(snomed)|428607008|No known environmental allergy

        [codes allergy-criticality]
        SV = high
        MI = low

        [codes allergy-severity]
        SV = severe
        MO = moderate
        MI = mild

        [codes condition-category]
        DG1 = \(terms)condition-category|encounter-diagnosis
        PRB = \(terms)condition-category|problem-list-item

        [codes coverage-class]
        plan = \(terms)coverage-class|plan
        group = \(terms)coverage-class|group

        # Units of time.
        [codes seconds]
        s, sec, seconds = 1
        m, min, mins, minute, minutes = 60
        h, hr, hour, hours = 3600

        [codes order-category]
        RAD = \(snomed)|363679005|Imaging
        REF = \(snomed)|3457005|Patient referral

        # By diagnostic service section (OBR-24).
        [codes modality]
        NMR, MRI = \(dicom)|MR
        NMS = \(dicom)|NM
        PET = \(dicom)|PT
        CUS, OUS, RUS, VUS = \(dicom)|US

        [codes substitution]
        N = false
        G, T = true

        [codes priority]
        S = stat
        A = asap
        R = routine

        # By diagnostic service section (OBR-24), and by the LOINC codes of vital signs.
        [codes observation-category]
        LAB, BG, BLB, CH, CP, HM, IMM, MB, MCB = \(terms)observation-category|laboratory
        MYC, OSL, SP, SR, TX, VR = \(terms)observation-category|laboratory
        RAD, CT, CUS, NMR, NMS, OUS, RUS, RX, VUS, XRC = \(terms)observation-category|imaging
        8867-4, 9279-1, 8310-5, 8302-2, 29463-7 = \(terms)observation-category|vital-signs
        8480-6, 8462-4, 39156-5, 59408-5, 9843-4 = \(terms)observation-category|vital-signs
        2708-6, 85354-9, 3141-9 = \(terms)observation-category|vital-signs

        [codes primary-source]
        00 = true
        01, 02, 03, 04, 05, 06, 07, 08 = false
        """
}
