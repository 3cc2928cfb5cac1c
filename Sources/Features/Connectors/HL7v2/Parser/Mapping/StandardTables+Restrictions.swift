extension StandardTables {
    private static let restricted = "\(terms)v3-Confidentiality|R"
    /// The fields that protect a whole patient or visit.
    private static let protection = """
        meta.security = PD1-12 by protection
        meta.security = PV2-22 by protection
        meta.security = ARV-3 by access-restriction
        """

    /// The rules of every table but the Patient's. MSH-8 and OBX-13 are free text, and count only
    /// where they hold a known code.
    static let labels = """
        meta.security = MSH-8 by confidentiality
        meta.security = MSH-26 by confidentiality
        meta.security = MSH-27 by confidentiality
        \(protection)
        meta.security = DG1-18 by protection strict
        meta.security = ORC-28 by confidentiality strict
        meta.security = TXA-18 by confidentiality strict
        meta.security = PRB-25 by confidentiality strict
        meta.security = OBX-13 by confidentiality
        """

    /// What is checked once, in all segments of a message, and the code maps of restrictions.
    static let restrictions = """
        [Header]
        \(protection)
        check = MSH-9.2 'deletes a person, which takes an erasure' if MSH-9.2 = A29
        check = MSH-26 by confidentiality
        check = MSH-27 by confidentiality
        check = MSH-28 'has instructions for access, which Cairn cannot apply'
        check = PD1-12 by protection
        check = PV2-22 by protection
        check = ARV-3 by access-restriction
        check = ARV 'names no restriction in ARV-3' unless ARV-3
        check = OBX-26 'withholds a result from the patient' if OBX-26 = SID,SIDC,STBD,SWNL,SWTH

        [codes protection]
        Y, Yes, True, 1 = \(restricted)
        N, No, False, 0, U, UNK = -

        [codes confidentiality]
        U, N, L, M = -
        R, EMP, UWM, VIP, Restricted, Confidential = \(restricted)
        V, Very restricted = \(terms)v3-Confidentiality|V
        AID, HIV = \(terms)v3-ActCode|HIV
        ETH = \(terms)v3-ActCode|ETH
        ETHUD = \(terms)v3-ActCode|ETHUD
        GDIS = \(terms)v3-ActCode|GDIS
        OPIOIDUD = \(terms)v3-ActCode|OPIOIDUD
        PSY = \(terms)v3-ActCode|PSY
        SDV = \(terms)v3-ActCode|SDV
        SEX = \(terms)v3-ActCode|SEX
        STD = \(terms)v3-ActCode|STD

        # An opt-out (OO) is a matter of consent, which no label expresses.
        [codes access-restriction]
        NO, OI, DEM, LOC, PID-7, PID-17 = -
        ALL, DRG, HIV, PSY, SMD, STD = \(restricted)
        """
}
