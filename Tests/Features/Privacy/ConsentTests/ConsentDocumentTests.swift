import Consent
import Contracts
import FHIR
import LedgerCore
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import TestSupport
import Testing

/// Consents as FHIR has them.
@Suite("FHIR Consents", .features)
struct ConsentDocumentTests {
    private static func read(_ text: String) throws -> (draft: ConsentDraft, subject: String) {
        try ConsentDocument.read(JSONDocument(parsing: Array(text.utf8)).root)
    }

    /// For treatment, payment and operations, and what else is said.
    private static func draft(_ say: (inout ConsentDraft) -> Void = { _ in }) -> ConsentDraft {
        var draft = ConsentDraft()
        draft.provision.purposes = ["hoperat", "hpaymt", "treat"]
        draft.provision.operations = ["read"]
        say(&draft)
        return draft
    }

    /// The same as a program sends it that follows IHE's PCF.
    private static func pcf(_ provision: String) throws -> ConsentDraft {
        let codes = "http://terminology.hl7.org/CodeSystem"
        let purposes = ["TREAT", "HPAYMT", "HOPERAT"].map {
            #"{"system": "\#(codes)/v3-ActReason", "code": "\#($0)"}"#
        }
        var draft = try read(
            #"""
            {"resourceType": "Consent", "status": "active",
             "scope": {"coding": [{"system": "\#(codes)/consentscope", "code": "patient-privacy"}]},
             "category": [{"coding": [{"system": "http://loinc.org", "code": "59284-0"}]}],
             "patient": {"reference": "Patient/41"}, "dateTime": "2026-03-02",
             "performer": [{"reference": "Patient/41"}],
             "organization": [{"reference": "Organization/clinic"}],
             "sourceReference": {"reference": "DocumentReference/signed"},
             "policy": [{"uri": "https://clinic.example/privacy"}],
             "provision": {\#(provision), "purpose": [\#(purposes.joined(separator: ","))]}}
            """#
        ).draft
        #expect(draft.stated.contains("DocumentReference/signed"))
        draft.stated = ""
        return draft
    }

    /// What each option of PCF can say: basic, intermediate, advanced.
    @Test func pcfProvisionsAreParsedAndRoundTrip() throws {
        let period = #""dataPeriod": {"start": "2025-01", "end": "2025-03"}"#
        let record =
            #""data": [{"meaning": "instance", "reference": {"reference": "Observation/7"}}]"#
        let normal = #""type": "permit", "securityLabel": [{"code": "N"}]"#
        var quarter = WireTermsProvision()
        quarter.dataFromMs = 1_735_689_600_000
        quarter.dataUntilMs = 1_743_465_599_999
        var restricted = WireTermsProvision()
        restricted.sensitivity = Choice<Sensitivity>.all.codes
        let everybody = Self.draft {
            $0.forbids = true
            $0.provision.operations = []
            $0.provision.everyone = true
        }
        let cases: [(String, ConsentDraft)] = [
            (#""type": "permit""#, Self.draft()),
            (#""type": "deny""#, everybody),
            (
                #""type": "permit", "# + period,
                Self.draft {
                    $0.provision.dataFromMs = quarter.dataFromMs
                    $0.provision.dataUntilMs = quarter.dataUntilMs
                }
            ),
            (
                #""type": "permit", "provision": [{"type": "deny", \#(period)}]"#,
                Self.draft { $0.exceptions = [quarter] }
            ),
            (
                #""type": "permit", "# + record,
                Self.draft {
                    $0.records = ["Observation/7"]
                    $0.provision.sensitivity = restricted.sensitivity
                }
            ),
            (
                #""type": "permit", "provision": [{"type": "deny", \#(record)}]"#,
                Self.draft { $0.exceptedRecords = ["Observation/7"] }
            ),
            // To break the glass takes no consent.
            (
                #""type": "deny", "provision": [{"type": "permit", "purpose": [{"code": "BTG"}]}]"#,
                everybody
            ),
            (normal, Self.draft()),
            (
                #""type": "permit", "securityLabel": [{"code": "N"}, {"code": "R"}]"#,
                Self.draft { $0.provision.sensitivity = restricted.sensitivity }
            ),
            (
                normal + #", "provision": [{"type": "deny", "securityLabel": [{"code": "R"}]}]"#,
                Self.draft { $0.exceptions = [restricted] }
            ),
            (
                normal + #", "provision": [{"type": "permit", "#
                    + #""securityLabel": [{"code": "ETH"}, {"code": "ETHUD"}]}]"#,
                Self.draft { $0.provision.sensitivity = ["ethud", "sud"] }
            ),
        ]
        for (text, expected) in cases {
            let draft = try Self.pcf(text)
            #expect(draft == expected, "\(text)")
            let json = ConsentDocument.json(draft, subject: "Patient/41")
            #expect(try Self.read(String(decoding: json, as: UTF8.self)).draft == draft)
        }
    }

    /// PCF's examples of data by their visit and by their author.
    @Test(arguments: [("related", "Encounter/ex-encounter"), ("authoredby", "Practitioner/ex")])
    func recordsAreNamedByTheirVisitAndTheirAuthor(_ meaning: String, _ name: String) throws {
        let data = #""data": [{"meaning": "\#(meaning)", "reference": {"reference": "\#(name)"}}]"#
        let cases: [(String, ConsentDraft)] = [
            (#""type": "permit", "# + data, Self.draft { $0.contexts = [name] }),
            (
                #""type": "permit", "provision": [{"type": "deny", \#(data)}]"#,
                Self.draft { $0.exceptedContexts = [name] }
            ),
        ]
        for (text, expected) in cases {
            let draft = try Self.pcf(text)
            #expect(draft == expected, "\(text)")
            let json = String(
                decoding: ConsentDocument.json(draft, subject: "Patient/41"), as: UTF8.self)
            #expect(json.contains(#""meaning":"\#(meaning)","reference":{"reference":"\#(name)"}"#))
            #expect(try Self.read(json).draft == draft)
        }
    }

    /// Ignoring it would widen the consent to all records.
    @Test(arguments: ["encounter/1", "1", "Observation/1", " Encounter/1"])
    func invalidContextReferenceIsRefused(_ name: String) {
        let json = ConsentDocument.json(Self.draft { $0.contexts = [name] }, subject: "Patient/41")
        #expect(throws: NodeError.self) { try Self.read(String(decoding: json, as: UTF8.self)) }
    }

    /// An active consent has every element that PCF requires, and none that it forbids.
    @Test func signedConsentConformsToPCF() throws {
        var basis = WireBasisState()
        basis.custodian = [UInt8](repeating: 1, count: 16).field
        basis.opener = [UInt8](repeating: 2, count: 16).field
        basis.sinceMs = 1_767_225_600_000
        for capacity in [Capacity.patient, .guardian, .witnessed] {
            basis.opened.capacity = capacity.rawValue
            let json = ConsentDocument.json(
                Self.draft(), subject: "Patient/41", stamped: (Digest.sha256([1]), basis))
            #expect(ResourceValidator().validate(bytes: json, expectedType: "Consent") == [])
            let consent = try JSONDocument(parsing: json).root
            for name in ["dateTime", "performer", "organization", "sourceReference", "policy"] {
                #expect(consent[name] != nil, "\(name)")
            }
            #expect(consent["policyRule"] == nil && consent["provision"]?["action"] == nil)
            let said = consent["extension"]?.elements.map { $0["valueCode"]?.string }
            #expect(said == [capacity.rawValue])
            let performer = consent["performer"]?.elements.map { $0 }.first
            let isGuardian = performer?["type"]?.string == "RelatedPerson"
            #expect(isGuardian == (capacity == .guardian))
        }
    }

    /// Not the time at which the record was loaded.
    @Test(arguments: [
        ("Observation", #""effectivePeriod":{"start":"1995-05-01","end":"2001"}"#),
        ("Condition", #""onsetDateTime":"1995-05-01","recordedDate":"1995-06-01""#),
        ("Condition", #""recordedDate":"1995-05-01""#),
        ("MedicationRequest", #""authoredOn":"1995-05-01""#),
        ("ServiceRequest", #""occurrencePeriod":{"end":"1995-05-01"}"#),
    ])
    func dataPeriodUsesTheClinicalDate(_ type: String, _ time: String) throws {
        let id = try #require(Identifier(hex: String(repeating: "5a", count: 16)))
        let sidecar = Sidecar(
            record: id, version: 1, type: type, fhirID: "1", lastUpdatedMs: 1_767_225_600_000,
            form: .fhirJSON, author: id)
        let content = Array(#"{"resourceType":"\#(type)",\#(time)}"#.utf8)
        let version = try IndexedVersion(sidecar: sidecar, content: content, locator: id)
        #expect(version.access.dataMs == FHIRTime.range("1995-05-01")?.lowMs)
    }

    /// Each element has a place of its own: none is lost, none becomes another.
    @Test func everyElementComesBack() throws {
        let member = try #require(Identifier(hex: String(repeating: "5a", count: 16)))
        let person = try #require(Identifier(hex: String(repeating: "c3", count: 16)))
        var drafts = [
            Self.draft {
                $0.provision.operations = ["export", "read"]
                $0.provision.sensitivity = ["hiv", "sud"]
            }
        ]
        var full = ConsentDraft()
        full.forbids = true
        full.grantee = member
        full.provision.person = person.bytes.field
        full.provision.purposes = PurposeOfUse.allCases.map(\.rawValue).sorted()
        full.provision.operations = AccessOperation.allCases.map(\.rawValue).sorted()
        full.provision.sensitivity = Sensitivity.allCases.map(\.rawValue).sorted()
        full.provision.dataFromMs = 1_577_836_800_000
        full.provision.dataUntilMs = 1_609_459_199_999
        full.records = ["Observation/7f3a", "Condition/9"]
        full.exceptedRecords = ["Observation/8"]
        full.contexts = ["CarePlan/3", "Patient/41"]
        full.exceptedContexts = ["PractitionerRole/4"]
        full.fromMs = 1_798_761_600_000
        full.untilMs = 1_830_297_599_999
        var exceptions = [WireTermsProvision(), WireTermsProvision(), WireTermsProvision()]
        exceptions[0].role = "nurse"
        exceptions[1].attribute = "specialty=cardiology"
        exceptions[2].team = person.bytes.field
        full.exceptions = exceptions
        drafts.append(full)
        for draft in drafts {
            let json = ConsentDocument.json(draft, subject: "Patient/41")
            let (back, subject) = try Self.read(String(decoding: json, as: UTF8.self))
            #expect(back == draft && subject == "Patient/41")
            #expect(ResourceValidator().validate(bytes: json, expectedType: "Consent") == [])
        }
    }

    /// As others write one: days, no milliseconds; codes with their displays.
    @Test func aConsentOfAnotherProgramIsRead() throws {
        let (draft, subject) = try Self.read(
            #"""
            {"resourceType": "Consent", "status": "active",
             "scope": {"coding": [{"code": "patient-privacy"}]},
             "patient": {"reference": "Patient/ex-patient"}, "dateTime": "2022-06-13",
             "provision": {"type": "permit",
              "period": {"start": "2022-06-13", "end": "2022-06-14"},
              "purpose": [{"system": "http://terminology.hl7.org/CodeSystem/v3-ActReason",
                           "code": "TREAT", "display": "treatment"}],
              "provision": [{"type": "deny", "securityLabel": [{"code": "PSY"}]}]}}
            """#)
        #expect(subject == "Patient/ex-patient" && !draft.forbids && draft.grantee == nil)
        #expect(draft.fromMs == 1_655_078_400_000 && draft.untilMs == 1_655_251_199_999)
        #expect(draft.provision.purposes == ["treat"])
        #expect(draft.exceptions.map(\.sensitivity) == [["psy"]])
    }

    /// People and teams by the records that say who they are.
    @Test func anActorIsNamedByARecord() throws {
        let person = String(repeating: "c3", count: 16)
        let consent = try JSONDocument(
            parsing: #"{"resourceType": "Consent", "patient": {"reference": "Patient/1"}, "#
                + #""provision": {"type": "permit", "actor": [{"reference": "#
                + #"{"reference": "Practitioner/7"}}]}}"#
        ).root
        let read = try ConsentDocument.read(consent) { reference in
            reference == "Practitioner/7" ? (.person, person) : nil
        }
        #expect(read.draft.provision.person == Identifier(hex: person)?.bytes.field)
    }

    /// What would narrow a consent is never passed over.
    @Test(arguments: [
        (#""class": [{"code": "Observation"}]"#, "class"),
        (#""code": [{"text": "x"}]"#, "code"),
        (#""purpose": [{"code": "HMARKT"}]"#, "purpose"),
        (#""purpose": [{"code": "BTG"}]"#, "purpose"),
        (#""purpose": [{"system": "https://clinic.example", "code": "TREAT"}]"#, "purpose"),
        (#""provision": [{"type": "deny", "purpose": [{"code": "BTG"}]}]"#, "purpose"),
        // A part of a class, and sensitive data without the ordinary.
        (#""securityLabel": [{"code": "N"}, {"code": "PSYTHPN"}]"#, "securityLabel"),
        (#""securityLabel": [{"code": "HIV"}]"#, "securityLabel"),
        (#""provision": [{"type": "deny", "securityLabel": [{"code": "N"}]}]"#, "securityLabel"),
        (#""action": [{"coding": [{"code": "collect"}]}]"#, "action"),
        (#""actor": [{"reference": {"reference": "Practitioner/7"}}]"#, "actor"),
        (
            #"""
            "actor": [{"role": {"coding": [{"code": "CST"}]},
             "reference": {"identifier": {"system": "urn:cairn:role", "value": "nurse"}}}]
            """#, "actor"
        ),
        (#""dataPeriod": {"start": "soon"}"#, "period"),
        (#""data": [{"meaning": "authoredby", "reference": {"reference": "Task/1"}}]"#, "data"),
        (#""data": [{"meaning": "related", "reference": {"reference": "Patient/1"}}]"#, "data"),
        (#""provision": [{"type": "permit"}]"#, "provision"),
        // One that is no list would be for everybody, and one without a beginning for all times.
        (#""actor": {"reference": {"identifier": {"value": "nurse"}}}"#, "actor"),
        (#""provision": {"type": "deny", "securityLabel": [{"code": "PSY"}]}"#, "provision"),
        (#""purpose": []"#, "purpose"),
        (#""period": {"end": 2027}"#, "period"), (#""period": "2027""#, "period"),
    ])
    func whatIsNotUnderstoodIsRefusedByName(_ element: String, _ name: String) throws {
        let error = #expect(throws: NodeError.self) {
            try Self.read(
                #"{"resourceType": "Consent", "patient": {"reference": "Patient/1"}, "#
                    + #""provision": {"type": "permit", \#(element)}}"#)
        }
        #expect(error?.code == .unprocessable && error?.message.contains("'s \(name) is") == true)
    }

    /// What is over, was taken back or means something else opens nothing.
    @Test(arguments: [
        #""status": "inactive""#, #""modifierExtension": [{"url": "urn:x"}]"#,
        #""scope": {"coding": [{"code": "adr"}]}"#,
        #""policyRule": {"coding": [{"code": "OPTOUT"}]}"#,
    ])
    func inactiveOrUnsupportedConsentIsRefused(_ element: String) {
        #expect(throws: NodeError.self) {
            try Self.read(
                #"{"resourceType": "Consent", "patient": {"reference": "Patient/1"}, "#
                    + #"\#(element), "provision": {"type": "permit"}}"#)
        }
    }

    /// The stored value 0 means "unbounded", so no real instant may map to it.
    @Test func unixEpochIsNotTakenForAnOpenBound() throws {
        func read(_ element: String) throws -> ConsentDraft {
            try Self.read(
                #"{"resourceType": "Consent", "patient": {"reference": "Patient/1"}, "#
                    + #""provision": {"type": "permit", \#(element)}}"#
            ).draft
        }
        #expect(try read(#""dataPeriod": {"start": "1970-01-01"}"#).provision.dataFromMs == 1)
        for end in ["1969-12-31", "1970-01-01T00:00:00Z"] {
            #expect(try read(#""period": {"end": "\#(end)"}"#).untilMs == 1)
        }
    }

    /// Each decision looks at all parts of a consent, and anybody may write one.
    @Test func aConsentHasAnEnd() {
        let author = #"{"meaning": "authoredby", "reference": {"reference": "Practitioner/1"}}"#
        let authors = Array(repeating: author, count: 129).joined(separator: ",")
        for (part, count) in [
            (#"{"type": "deny"}"#, 257), (#"{"type": "deny", "data": [\#(authors)]}"#, 2),
        ] {
            let parts = Array(repeating: part, count: count).joined(separator: ",")
            #expect(throws: NodeError.self) {
                try Self.read(
                    #"{"resourceType": "Consent", "patient": {"reference": "Patient/1"}, "#
                        + #""provision": {"type": "permit", "provision": [\#(parts)]}}"#)
            }
        }
    }

    /// Whatever comes is read or refused in words, and what is read is written as it was meant.
    @Test func alteredConsentsAreReadOrRefused() throws {
        var random = SeededGenerator(announcing: #function)
        var full = ConsentDraft()
        full.provision.role = Role.nurse.rawValue
        full.provision.purposes = ["hresch", "treat"]
        full.provision.sensitivity = ["hiv"]
        full.provision.dataFromMs = 1_577_836_800_000
        full.exceptions = [WireTermsProvision()]
        full.exceptions[0].attribute = "unit=icu"
        full.records = ["Observation/7"]
        full.exceptedRecords = ["Observation/8"]
        full.untilMs = 1_830_297_599_999
        let json = ConsentDocument.json(full, subject: "Patient/41")
        var taken = 0
        for _ in 0..<4_000 {
            let bytes = random.mutated(json, changesMax: 2)
            guard let document = try? JSONDocument(parsing: bytes) else { continue }
            do {
                let (draft, subject) = try ConsentDocument.read(document.root)
                let again = ConsentDocument.json(draft, subject: subject)
                let back = try ConsentDocument.read(try JSONDocument(parsing: again).root)
                #expect(back.draft == draft && back.subject == subject)
                taken += 1
            } catch is NodeError { continue }
        }
        #expect(taken > 0)
    }
}
