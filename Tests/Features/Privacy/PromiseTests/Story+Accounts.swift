import ClientKit
import FHIR
import Identity
import LedgerCore
@testable import NodeTestSupport
import Portal
import Testing

extension Story {
    /// The invitation is never used, so the guardian's name is stored nowhere else.
    func inviteGuardian() async throws {
        let marker = marker("an invited guardian")
        let chart = "/patients/\(ada)/accounts"
        let fields = ["name": "\(marker)", "relationship": "GUARD", "until": "2999-01-01"]
        let page = try await doctor.post("\(chart)/guardian", form: fields).text
        let id = try #require(page.firstMatch(of: /\/invitations\/(\w+)/), "\(page)").1
        add(
            Promise(
                marker: marker, record: "Patient/\(ada)", readers: .readers(of: "Patient"),
                shown: [(.doctor, chart), (.doctor, "/accounts/\(id)")]))
        paths += ["\(chart)/guardian", "/invitations/\(id)"]
        try await acceptAtHome()
    }

    /// Her guardian accepts an invitation of the clinic, whose staff have yet to confirm it.
    private func acceptAtHome() async throws {
        let page = try await self[.specialist].post(
            "/patients/\(adaAtClinic)/accounts/guardian",
            form: ["name": "Guardian", "relationship": "GUARD", "until": "2999-01-01"]
        ).text
        let shown = try #require(page.firstMatch(of: /id="home-code"[^>]*>([\w-]+)/), "\(page)").1
        let clinic = self[.clinic].id
        let digest = Acceptance.digest(
            of: try #require(Acceptance.code(in: String(shown))), at: clinic)
        let stamp = try self[.guardian].wallet.defaultKey.stamp(intent: digest, purpose: .author)
        let signed = Hex.encode(Wire.encode(stamp.wire))
        let reply = try await self[.guardian].post(
            "/api/v1/portal/\(ada)/invitations",
            json: #"{"member":"\#(clinic)","invitation":"\#(digest)","stamp":"\#(signed)"}"#)
        try #require(reply.json["code"] != nil, "\(reply.text)")
    }
}
