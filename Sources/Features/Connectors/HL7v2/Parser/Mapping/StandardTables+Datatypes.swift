extension StandardTables {
    private static func participant(_ name: String, _ code: String) -> String {
        "[\(name)]\ntype = '\(code)' by participation\nindividual = . as XCN"
    }

    /// A note of a coded value's text, or else its code.
    private static func note(_ name: String, _ title: String) -> String {
        "[\(name)]\ntext = '\(title)' .2 if .2\ntext = '\(title)' .1"
    }

    /// The tables that rules apply with `as`.
    static let datatypes = """
        [CX]
        value = .1
        system = .4.1 .4.2 .4.3 as authority
        type = .5 in HL70203
        period.start = .7
        period.end = .8

        # A patient's number without an assigning authority belongs to the sender.
        [patient-id]
        value = .1
        system = .4.1 .4.2 .4.3 as authority
        system = MSH-4.1 MSH-4.2 MSH-4.3 as authority
        system = MSH-3.1 MSH-3.2 MSH-3.3 as authority
        type = .5 in HL70203
        period.start = .7
        period.end = .8

        [visit-number]
        value = .1
        system = .4.1 .4.2 .4.3 as authority
        type = 'VN' in HL70203

        [EI]
        value = .1
        system = .2 .3 .4 as authority

        # Some senders write the number where the universal id belongs.
        [document-number]
        value = .1
        value = .3
        system = .2 .3 .4 as authority if .1

        [placer]
        value = .1
        system = .2 .3 .4 as authority
        type = 'PLAC' in HL70203

        [filler]
        value = .1
        system = .2 .3 .4 as authority
        type = 'FILL' in HL70203

        [accession]
        value = .1
        system = .2 .3 .4 as authority
        type = 'ACSN' in HL70203

        [study-uid]
        value = '' .1 as authority if .1
        system = 'urn:dicom:uid'

        [XPN]
        family = .1.1
        given = .2
        given = .3
        suffix = .4
        prefix = .5
        suffix = .6
        use = .7 by name-type
        period.end = .13

        [XAD]
        line = .1.1
        line = .2
        city = .3
        state = .4
        postalCode = .5
        country = .6
        use = .7 by address-use
        type = .7 by address-type
        district = .9
        period.end = .14

        [XTN]
        value = .4 if .3 = Internet,X.400
        value = .12
        value = .5 .6 .7 if .7
        value = .1
        value = .4
        system = .3 by equipment
        system = 'phone' unless .4
        system = 'email'
        use = 'mobile' if .3 = CP
        use = .2 by telecom-use
        period.end = .14

        [XCN]
        identifier.value = .1
        identifier.system = .9.1 .9.2 .9.3 as authority if .1
        display = .6 .3 .2.1

        [CNN]
        identifier.value = .1
        display = .6 .3 .2

        [XON]
        display = .1

        [PL]
        display = .4.1 .1.1 .2.1 .3.1

        [text]
        text = .

        [note]
        text = .

        \(note("coded-note", ""))
        \(note("certainty", "Certainty:"))
        \(note("rejection", "Specimen rejected:"))
        \(note("specimen-condition", "Specimen condition:"))
        \(note("status-modifier", "Status:"))

        [contact]
        name = NK1-2 as XPN
        relationship = NK1-3 in HL70063
        relationship = NK1-7 in HL70131
        address = NK1-4 as XAD
        telecom = NK1-5 as XTN
        telecom = NK1-6 as XTN
        organization = NK1-13 as XON
        period.end = NK1-9 if NK1-2

        [maiden-name]
        url = 'http://hl7.org/fhir/StructureDefinition/patient-mothersMaidenName' if .1.1
        valueString = .1.1

        [birth-place]
        url = 'http://hl7.org/fhir/StructureDefinition/patient-birthPlace'
        valueAddress.text = .

        [location]
        location = . as PL

        \(participant("attender", "ATND"))
        \(participant("referrer", "REF"))
        \(participant("consultant", "CON"))
        \(participant("admitter", "ADM"))

        [insurance-plan]
        type = 'plan' by coverage-class
        value = .1
        value = .2
        name = .2

        [insurance-group]
        type = 'group' by coverage-class
        value = .
        name = IN1-9.1

        [booked-patient]
        actor = @Patient
        status = 'accepted'

        [booked-person]
        actor = . as XCN
        type = AIP-4
        status = 'accepted'

        [booked-place]
        actor = . as PL
        status = 'accepted'

        [replaces]
        code = 'replaces'
        target.identifier = . as document-number

        [appends]
        code = 'appends'
        target.identifier = . as document-number
        """
}
