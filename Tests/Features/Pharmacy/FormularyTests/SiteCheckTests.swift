import AsyncHTTPClient
import NIOCore
import NIOHTTP1
import AccessAudit
import AccessPolicy
import Contracts
@testable import Formulary
import Crypto
import FHIR
import FeatureKit
import Foundation
import JWTKit
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
@testable import Terminology
import TestSupport
import Testing

/// The check over stored records, with a site's own files, and CDS Hooks in both directions.
@Suite(.features) struct SiteCheckTests {
    /// What CDS Hooks requires of a client's JWT.
    private struct Claims: JWTPayload {
        let iss, aud, jti: String
        let iat, exp: Int

        func verify(using _: some JWTAlgorithm) {}
    }

    private static let subject = #","subject":{"reference":"Patient/ada"}"#

    private func check(_ medicine: String, as person: TestPerson) async throws -> String {
        try await person.post(
            "/api/v1/prescriptions/check",
            json: #"{"patient":"ada","medicine":"\#(medicine)","dose":"1 g po qds"}"#
        ).text
    }

    private func expect(
        _ text: String, has: [String], lacks: [String] = [],
        at place: SourceLocation = #_sourceLocation
    ) {
        #expect(
            has.filter { !text.contains($0) } + lacks.filter(text.contains) == [], "\(text)",
            sourceLocation: place)
    }

    @discardableResult
    private func write(_ name: String, _ text: String, at site: TestMember) throws -> String {
        let path = "\(site.node.configuration.directory.path)/\(name)"
        try Data(text.utf8).write(to: URL(filePath: path))
        return path
    }

    private static func meta(_ label: String) -> String {
        let system = "http://terminology.hl7.org/CodeSystem/v3-ActCode"
        return #","meta":{"security":[{"system":"\#(system)","code":"\#(label)"}]}"#
    }

    private func take(_ id: String, _ concept: String, label: String? = nil, at site: TestMember)
        async throws
    {
        let meta = label.map(Self.meta)
        try await site.put(
            "MedicationStatement", id,
            #","status":"active","medicationCodeableConcept":\#(concept)"# + Self.subject
                + (meta ?? ""))
    }

    @Test func aSiteChecksWithItsOwnRecordsFilesAndService() async throws {
        try await TestNetwork.with(["Hospital", "Clinic"]) { network in
            let site = network[0]
            try await network.stop(network[1])
            let doctor = try await site.enrol(.practitioner)
            try await site.put(
                "Patient", "ada",
                #","name":[{"family":"Lovelace","given":["A"]}],"birthDate":"1970-01-02""#)
            try await records(site, doctor)
            try await clientJWT(site, doctor)
            let service = try NoticeReceiver()
            defer { service.stop() }
            try write(
                "formulary.txt",
                "formulary | Ours\nmedicine | zorblax\ndose | zorblax | any | all | 1 g/day\nend",
                at: site)
            try write(
                "cds-hooks.json", #"{"url":"http://127.0.0.1:\#(service.port)/rx"}"#, at: site)
            try await network.restart(site)
            try await decisionSupport(service, site, doctor)
        }
    }

    private func records(_ site: TestMember, _ doctor: TestPerson) async throws {
        for (id, status, year, pounds) in [
            ("a", "final", 2001, 77), ("b", "final", 2000, 200),
            ("c", "entered-in-error", 2002, 200),
        ] {
            try await site.put(
                "Observation", id,
                Self.subject + #","status":"\#(status)","effectiveDateTime":"\#(year)-01-01","#
                    + #""code":{"coding":[{"system":"http://loinc.org","code":"29463-7"}]},"#
                    + #""valueQuantity":{"value":\#(pounds),"unit":"lb"}"#)
        }
        expect(
            try await check("Tylenol", as: doctor),
            has: ["at 34.93 kg", "is out of date", "Clinic did not answer", "Ask the patient"])
        let technician = try await site.enrol(.laboratoryTechnician).caller
        let access = site.node.access
        let reader = try access.reader(
            AccessRequest(technician, purpose: .treat, workstation: ""), access.trail(),
            access.records)
        let profile = try await MedicationProfile(
            of: reader.read(type: "Patient", id: "ada"), reader)
        expect(profile.gaps.joined(), has: ["Allergies: your role"], lacks: ["Weights"])

        try await take(
            "coded", #"{"coding":[{"system":"\#(TermSystem.rxNorm.rawValue)","code":"2"}]}"#,
            at: site)
        expect(
            try await check("Diflucan", as: doctor), has: ["code 2", "not in the"], lacks: ["INR"])
        let atoms = [(1, "IN", "warfarin"), (2, "BN", "Thinnex"), (3, "IN", "warfarix")].map {
            "\($0)|ENG||||||1||||RXNORM|\($1)|\($0)|\($2)||N|4096|\n"
        }
        try write("RXNREL.RRF", "1||CUI|RO|2||CUI|tradename_of|1||RXNORM||||||\n", at: site)
        let release = try TermRelease.all(at: write("RXNCONSO.RRF", atoms.joined(), at: site))
        _ = try site.node.terms.replace(.rxNorm, version: nil, lines: release[0].lines)
        expect(try await check("Diflucan", as: doctor), has: ["INR"], lacks: ["not in the"])
        expect(try await check("Thinnex", as: doctor), has: [#""recognised":true"#, "Duplicate"])
        expect(
            try await check("warfarix", as: doctor), has: [#""recognised":false"#],
            lacks: ["Duplicate"])

        // A pharmacist reads nothing that is labelled as genetic, and cannot tell that it exists.
        let pharmacist = try await site.enrol(.pharmacist)
        let before = try await check("ibuprofen", as: pharmacist)
        try await take("hidden", #"{"text":"lithium"}"#, label: "GDIS", at: site)
        expect(try await check("ibuprofen", as: pharmacist), has: [before, "bleeding"])
        expect(try await check("ibuprofen", as: doctor), has: ["lithium toxicity"])

        for (name, days) in [("clarithromycin", 3), ("itraconazole", 30)] {
            let end = FHIRTime.date(Int64(site.clock.now()) - Int64(days) * 86_400_000)
            try await take(
                name, #"{"text":"\#(name)"},"effectivePeriod":{"end":"\#(end)"}"#, at: site)
        }
        expect(
            try await check("Zocor", as: doctor), has: ["with clarithromycin", "just ended"],
            lacks: ["itraconazole"])

        // What arrives through FHIR passes no form, so the medication list checks it.
        try await site.put(
            "AllergyIntolerance", "late",
            #","patient":{"reference":"Patient/ada"},"code":{"text":"Coumadin"}"#)
        try await take("late", #"{"text":"naproxen"}"#, at: site)
        expect(
            try await pharmacist.page("/care/patients/ada/medicines"),
            has: ["conflicts with an allergy: Coumadin", "bleeding"], lacks: ["lithium"])
    }

    private func decisionSupport(
        _ service: NoticeReceiver, _ site: TestMember, _ doctor: TestPerson
    ) async throws {
        let name = #","code":{"text":"disulfiram"}"#
        try await site.put("Medication", "m", name)
        try await site.put(
            "MedicationStatement", "m",
            Self.subject + #","status":"active","medicationReference":{"reference":"Medication/m"}"#
        )
        try await site.put("Medication", "m", name + Self.meta("ETH"))
        let officer = try await site.enrol(.privacyOfficer)
        let log = "/fhir/AuditEvent?patient=ada&_count=200"
        expect(try await officer.get(log).text, has: ["AuditEvent"], lacks: ["export"])
        service.answer(with: #"{"cards":[{"summary":"Allergy risk","indicator":"critical"},{}]}"#)
        expect(
            try await check("zorblax", as: doctor),
            has: [
                "limit of 1000 mg", "Allergy risk", #""allergy""#, "was not sent", "disulfiram",
                "card that could not",
            ])
        expect(
            service.requests.joined(),
            has: ["order-sign", "Bearer ey", "zorblax", "rxnorm", "34.93", #""1970""#],
            lacks: ["lithium", "disulfiram", "Lovelace", #"ada""#, "\(doctor.id)"])
        expect(try await officer.get(log).text, has: ["export"])
        let keys = try await JWTKeyCollection().add(jwksJSON: doctor.get("/oauth/keys").text)
        let token = service.requests.joined().firstMatch(of: /Bearer (\S+)/)?.1 ?? ""
        let claims = try await keys.verify(String(token), as: Claims.self)
        #expect([claims.iss, claims.aud] == [site.url, "http://127.0.0.1:\(service.port)/rx"])
        #expect((1...300).contains(claims.exp - claims.iat))
        service.answer(with: "{}")
        expect(
            try await check("aspirin", as: doctor),
            has: ["did not answer with cards", #""recognised":false"#])
        service.stop()
        expect(
            try await check("zorblax", as: doctor), has: ["did not answer.", "limit of 1000 mg"])
    }

    private func clientJWT(_ site: TestMember, _ doctor: TestPerson) async throws {
        let key = P384.Signing.PrivateKey()
        let issuer = "https://ehr.example/"
        let path = "/cds-services/repeat-orders"
        let jwk = SignedJWT.jwk(key.publicKey.x963Representation, "P-384")
        try write(
            "clients.json",
            #"{"clients":[{"id":"\#(issuer)","name":"EHR","redirects":[],"#
                + #""person":"\#(doctor.id)","keys":[\#(jwk)]}]}"#, at: site)
        let body =
            #"{"hook":"order-sign","hookInstance":"1","context":{"userId":"Practitioner/1","#
            + #""patientId":"ada","draftOrders":{"resourceType":"Bundle"}}}"#
        func status(
            _ id: Int, to target: String? = nil, for audience: String? = nil, seconds: Int = 60,
            by signer: P384.Signing.PrivateKey? = nil
        ) async throws -> UInt {
            let now = Int(site.clock.now() / 1_000)
            let token = try SignedJWT.make(
                #"{"alg":"ES384","typ":"JWT"}"#,
                #"{"iss":"\#(issuer)","aud":"\#(site.url)\#(audience ?? path)","jti":"\#(id)","#
                    + #""iat":\#(now),"exp":\#(now + seconds)}"#
            ) { [UInt8](try (signer ?? key).signature(for: $0).rawRepresentation) }
            var request = HTTPClientRequest(url: site.url + (target ?? path))
            request.method = .POST
            request.body = .bytes(Array(body.utf8))
            request.headers = [
                "authorization": "Bearer \(token)", "content-type": "application/json",
                "connection": "close",
            ]
            return try await HTTPClient.shared.execute(request, timeout: .seconds(120)).status.code
        }
        let statuses = try await [
            status(1), status(1), status(2, for: "/oauth/token"), status(3, seconds: -1),
            status(4, by: .init()), status(5, to: "/fhir/Patient", for: "/fhir/Patient"), status(6),
        ]
        #expect(statuses == [200, 401, 401, 401, 401, 401, 200])
    }
}
