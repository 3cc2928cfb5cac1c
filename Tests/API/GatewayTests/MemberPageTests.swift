import CairnServer
import Contracts
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import Replication
import Testing

/// Inviting and admitting in the console. `Tests/Console/founding.py` walks the whole path.
@Suite(InstalledFeatures(exactly: StandardFeatures.all)) struct MemberPageTests {
    private static func founded(_ body: (TestMember) async throws -> Void) async throws {
        try await TestNetwork.with(["Founder"], configure: { $0.founding.kind = .unspecified }) {
            try await body($0[0])
        }
    }

    private func invite(_ kind: String, at founder: TestMember) async throws -> Invitation {
        let page = try await founder.administrator.byOwnKey.post(
            "/members/invite", form: ["name": "St Ann's", "kind": kind])
        let text = try #require(page.text.firstMatch(of: /https:\S+#([\w-]{100,})/), "\(page.text)")
        return try #require(Invitation(text: String(text.1)))
    }

    @Test func aFounderGetsTheRightsAndRoleOfTheKindThatItStates() async throws {
        try await Self.founded { founder in
            let node = founder.node
            let administrator = founder.administrator
            #expect(try !CareProviders.include(founder.id, node.engine.state.overlay))
            let first = try await administrator.byOwnKey.page("/members/invite")
            #expect(first.contains("What kind of organisation is yours?"))
            for (kind, role) in [("practice", "practitioner"), ("insurer", "insurer-officer")] {
                try await administrator.sign(
                    administrator.post("/members/kind", form: ["kind": kind]))
                #expect(try node.people.person(administrator.id)?.roles == ["administrator", role])
                let isProvider = try CareProviders.include(founder.id, node.engine.state.overlay)
                #expect(isProvider == (kind == "practice"))
            }
            let checklist = try await administrator.page("/setup")
            #expect(checklist.contains("/plans") && !checklist.contains("Add beds"))

            // Nobody at an insurer has a clinical role with which to write their own name.
            let officer = try await founder.enrol(.insurerOfficer)
            for name in ["Pria Raman", "Priya Raman"] {
                _ = try await administrator.save("/people/\(officer.id)/name", ["name": name])
                #expect(try await officer.page("/home").contains(name))
            }
        }
    }

    @Test func theNewestInvitationSettlesKindAndRoles() async throws {
        let folder = try TestFolder()
        try await Self.founded { founder in
            let node = founder.node
            let administrator = founder.administrator
            let byToken = try await administrator.post("/members/invite", form: ["kind": "insurer"])
            #expect(byToken.status == 403)
            var joining = try Joining.begin(
                DataDirectory(folder.path), url: founder.peerURL,
                invitation: try await invite("hospital", at: founder), member: TestPerson.markup,
                passphrase: nil, nowMs: founder.clock.now())
            let member = try #require(joining.member)
            let path = "/members/requests/\(member)"
            func ask() throws { _ = try TwoNodes.knock(node, try joining.knock(), joining.keys) }
            try ask()
            _ = try await administrator.save(path + "/decline")
            #expect(throws: PeerRefusal.self) { try ask() }
            #expect(try await administrator.get(path).status == 404)

            for kind in ["hospital", "insurer"] {
                joining = try await joining.with(invite(kind, at: founder), url: founder.peerURL)
                try ask()
            }
            #expect(try await administrator.page("/home").contains(path))
            #expect(try await administrator.page(path).contains("\(joining.authorityFingerprint)"))
            #expect(try await administrator.post(path).status == 422)
            try await administrator.sign(administrator.post(path, form: ["compared": "yes"]))
            #expect(try node.engine.state.overlay.kind(of: member) == .insurer)
            #expect(try CareProviders.all(node.engine.state.overlay) == [])
            let first = try #require(
                joining.membership.admit.people.first.flatMap { Identifier($0.id) })
            #expect(
                try node.people.person(first)?.roles == [
                    "administrator", "insurer-officer", "privacy-officer",
                ])
            #expect(try await administrator.get("/members/kind").status == 409)
        }
    }
}
