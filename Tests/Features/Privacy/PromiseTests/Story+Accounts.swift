@testable import NodeTestSupport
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
    }
}
