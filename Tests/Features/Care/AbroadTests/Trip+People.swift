@testable import Abroad
import ClientKit
import CairnKit
import Contracts
import FHIR
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import Testing

/// Who is named abroad, and who proves what.
extension Trip {
    /// A record's author has one patient as trustee, and is another's.
    func provingWithoutBystanders(_ visit: Visit) async throws {
        let author = try await home[0].enrol(.practitioner)
        for (person, trustee) in [(author, ben), (ada, author)] {
            let plan = PeopleCommand.planRecovery(
                person: person.id, trustees: [trustee.id], members: [], needed: 1,
                delayMs: 86_400_000)
            try await person.stamp("people", plan.bytes, version: plan.version)
        }
        let written = try await author.post(
            "/fhir/Procedure",
            json: #"{"resourceType":"Procedure","status":"completed","code":{"text":"Biopsy"}"#
                + Self.subject + "}")
        try #require(written.status == 201, "\(written.text)")
        let items = try await summary(visit, with: "Biopsy").json.items("sections")
            .flatMap { $0.items("items") }
        let record = try required(items.first { $0.at("name") == "Biopsy" }?.at("record"))
        let reply = try await doctor.get("/api/v1\(visit.page)/proofs/\(record)")
        let proof = try required(Data(base64Encoded: required(reply.json.at("base64"))))
        let named = [author, ada, ben, officer].map { proof.range(of: Data($0.id.bytes)) != nil }
        #expect(named == [true, false, false, false])
        #expect(proof.range(of: Data(abroad[0].url.utf8)) == nil)
    }

    func identifying(_ visit: Visit) async throws {
        let path = "\(passes)/\(visit.pass)/identity"
        #expect(try await ada.send("POST", path).status == 403)
        #expect(try await ben.byOwnKey.send("POST", path).status == 404)
        #expect(try await doctor.get(visit.page).shows("Identity not confirmed"))
        #expect(try await ada.byOwnKey.send("POST", path).status == 200)
        #expect(try await doctor.get(visit.page).shows("Identity confirmed with the patient"))
        #expect(try await ada.get("/travel").shows("You confirmed your identity"))
        for network in [home, abroad] { try await network.pass(ms: 16 * 60_000) }
        try await doctor.wait(visit.page, for: "Identity not confirmed")
    }

    /// A guardian's pass shows only what the guardian decides on, and ends with the guardianship.
    func travellingWithAGuardian() async throws {
        let mother = try await home[0].enrol(.guardian)
        func appoint(isActive: Bool) async throws {
            try await home[0].put(
                "RelatedPerson", "mother",
                """
                \(mother.identifier),"patient":{"reference":"Patient/ada"},"period":{"end":"2099"},
                "active":\(isActive),"relationship":[{"coding":[{"code":"GUARD",
                "system":"http://terminology.hl7.org/CodeSystem/v3-RoleCode"}]}],
                "extension":[{"url":"urn:cairn:guardian-scope",
                "extension":[{"url":"except","valueCode":"psy"}]}]
                """)
        }
        try await appoint(isActive: true)
        let visit = try await visit(by: mother.byOwnKey, classes: ["psy"])
        #expect(try await !summary(visit, with: "Asthma").shows("Depression"))
        #expect(
            try await mother.get(passes).json.items("passes").map { $0.at("id") } == [visit.pass])
        _ = try await mother.byOwnKey.send("POST", "\(passes)/\(visit.pass)/identity")
        #expect(try await doctor.get(visit.page).shows("Identity confirmed with a guardian"))
        try await appoint(isActive: false)
        #expect(try await doctor.get(visit.page).status != 200)
        home[0].node.services[PassService.self].queue.add(nil)
        try await requireErased(at: home[0])

        try await appoint(isActive: true)
        let stolen = try await self.visit(by: mother.byOwnKey)
        #expect(try await doctor.get(stolen.page).status == 200)
        let service = home[0].node.services[PassService.self]
        var former = try required(await service.passes.get(stolen.pass)).value
        former.keys = nil
        #expect(try await service.grant(former) != nil)
        let key = try mother.wallet.defaultKey.signingKey.publicKey().id
        try await home[0].administrator.stamp(
            "people", PeopleCommand.revokeKey(person: mother.id, key: key).bytes)
        #expect(try await doctor.get(stolen.page).status != 200)
        #expect(try await service.grant(former) == nil)
        #expect(try await officer.send("POST", "/api/v1/stolen-keys/\(key)").shows(stolen.pass))
        try await ada.wait("/inbox", for: "A guardian made a travel pass")
        try await requireErased(at: home[0])
    }
}
