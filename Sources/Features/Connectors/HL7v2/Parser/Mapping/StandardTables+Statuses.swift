extension StandardTables {
    /// The codes of ORC-1 that say nothing about an order's status.
    private static let neutralControls =
        "CH, CN, CP, LI, MC, NA, OF, OP, PA, PR, RE, RF, RR, SC, SN, SR, SS, UF, UN, XO, XR, XX"

    /// They follow the standard codes, since an outgoing message takes the first that fits.
    private static let resultWords = """
        Final = final
        Corrected = corrected
        Preliminary = preliminary
        Cancelled, Canceled = cancelled
        """

    /// The code maps of statuses and action codes. A code that is missing here stops its message.
    static let statuses = """
        [codes event-status]
        A01, A02, A06, A07, A13, A22, A52 = in-progress
        A03 = finished
        A04, A05, A14 = planned
        A11, A27, A38 = cancelled
        A21, A53 = onleave
        A23 = entered-in-error

        [codes class-status]
        E, I, O, R, B = in-progress
        P = planned

        [codes allergy-action]
        U, X = -
        A = \(terms)allergyintolerance-clinical|active
        D = \(terms)allergyintolerance-clinical|inactive

        [codes diagnosis-action]
        A, U, X, S = -
        D = \(terms)condition-ver-status|entered-in-error

        [codes diagnosis-type]
        # Sites also put a diagnosis's rank or role here, which says nothing of its certainty.
        1, 2, P, S, AD, BD, ED, Primary, Principal, Secondary, Billing, Other = -
        A, W, Admitting, Working = \(terms)condition-ver-status|provisional
        F, Final, Discharge = \(terms)condition-ver-status|confirmed

        [codes order-control]
        \(neutralControls) = -
        NW, OK, AF, RL, OE, OR, RO, PY = active
        CA, CR, OC, UA, DC, DR, OD, DF, RP, RQ, RU = revoked
        HD, HR, OH = on-hold
        FU = completed

        [codes order-status]
        A, IP, SC = active
        CA, DC, RP = revoked
        CM = completed
        HD = on-hold
        ER = entered-in-error

        [codes medication-control]
        \(neutralControls), FU = -
        NW, OK, AF, RL, OE, OR, RO, PY = active
        CA, CR, OC, UA, DF = cancelled
        DC, DR, OD, RP, RQ, RU = stopped
        HD, HR, OH = on-hold

        [codes medication-status]
        A, IP, SC = active
        CA = cancelled
        DC, RP = stopped
        CM = completed
        HD = on-hold
        ER = entered-in-error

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
        \(resultWords)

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
        \(resultWords)
        W = entered-in-error
        D = entered-in-error

        [codes completion-status]
        CP, PA = completed
        RE, NA = not-done

        [codes appointment-event]
        S15, S16 = cancelled
        S17 = entered-in-error
        S26 = noshow

        [codes appointment-status]
        Pending = pending
        Waitlist = waitlist
        Booked, Overbook, Scheduled, Confirmed = booked
        Arrived = arrived
        Started = checked-in
        Complete, Completed = fulfilled
        Cancelled, Canceled, Discontinued, Dc = cancelled
        Deleted = entered-in-error
        Noshow = noshow

        [codes document-availability]
        AV = current
        OB = superseded
        CA = entered-in-error

        [codes document-completion]
        AU, LA, F, Final, Signed = final
        DI, DO, IN, IP, PA, P, Preliminary, Draft = preliminary

        [codes action]
        A, U, X, S = -
        D = entered-in-error

        [codes coverage-action]
        U, X, S = -
        A = active
        D = cancelled

        [codes allergy-verification]
        C, I, Confirmed = \(terms)allergyintolerance-verification|confirmed
        U, P, S, D, Unconfirmed = \(terms)allergyintolerance-verification|unconfirmed
        E, Erroneous = \(terms)allergyintolerance-verification|entered-in-error
        Active, Inactive, Resolved = -

        [codes allergy-status]
        C, U, P, S, D, Confirmed, Unconfirmed, Active = \(terms)allergyintolerance-clinical|active
        I, Inactive = \(terms)allergyintolerance-clinical|inactive
        Resolved = \(terms)allergyintolerance-clinical|resolved
        E, Erroneous = -

        [codes problem-action]
        AD, CO, UP, UC, LI, UN, SP = -
        DE = \(terms)condition-ver-status|entered-in-error

        # HL7 has no tables for PRB-13 and PRB-14. The numbers are SNOMED CT's.
        [codes problem-confirmation]
        C, Confirmed, 410605003 = \(terms)condition-ver-status|confirmed
        Unconfirmed, Suspected, Possible, 415684004 = \(terms)condition-ver-status|unconfirmed
        Provisional, Probable = \(terms)condition-ver-status|provisional
        Differential, Rule out, Rule-out = \(terms)condition-ver-status|differential
        Refuted, Ruled out, 410516002 = \(terms)condition-ver-status|refuted

        [codes problem-status]
        A, Active, 55561003 = \(terms)condition-clinical|active
        I, Inactive, 73425007 = \(terms)condition-clinical|inactive
        Resolved, 413322009 = \(terms)condition-clinical|resolved
        Remission = \(terms)condition-clinical|remission

        [codes specimen-availability]
        Y = available
        N = unavailable

        [codes dispense-control]
        CA, CR, OC = cancelled
        DF, UA, UF = declined
        DC, DR, OD = stopped
        HD, HR, OH = on-hold

        [codes dispense-status]
        SC = preparation
        A, IP = in-progress
        CM = completed
        CA = cancelled
        DC, RP = stopped
        HD = on-hold
        ER = entered-in-error

        [codes referral-status]
        A, P = active
        R, E = revoked
        """
}
