import AccessPolicy
import FeatureKit
import Foundation
@testable import Notifications
import Testing

extension ApplicationTests {
    private static let amend = #"{"op":"replace","path":"/status","value":"amended"}"#

    private func token(_ stage: Stage, _ scope: String) async throws -> TestServer.Credential {
        try stage.register([Self.application])
        let answer = try await stage.exchange(
            try await stage.code(["scope": scope, "launch": stage.patient]))
        return .token(try #require(answer.json["access_token"] as? String, "\(answer.text)"))
    }

    @Test(arguments: [("", 1), (" user/Endpoint.read", 2)])
    func directorySearchesReachOnlyTypesInTheScope(more: String, entries: Int) async throws {
        let stage = try await Stage.make()
        let token = try await token(stage, "launch user/Organization.read" + more)
        let found = try await stage.server.send(
            "GET", "/directory/Organization?_include=*", as: token)
        #expect(found.bundleEntries.count == entries, "\(found.text)")
        let chained = try await stage.server.send(
            "GET", "/directory/Organization?endpoint.status=active", as: token)
        #expect(chained.json["total"] as? Int == entries - 1, "\(chained.text)")
    }

    /// A patch reads and updates, and a condition searches.
    @Test(arguments: [
        ("u", 403, 403), ("rs", 403, 403), ("ru", 200, 403), ("rus", 200, 200),
    ])
    func aPatchNeedsEachScopeThatItUses(letters: String, byID: Int, byCondition: Int) async throws {
        let stage = try await Stage.make()
        let token = try await token(stage, "launch user/Observation.\(letters)")
        for (mark, status) in [("/", byID), ("?_id=", byCondition)] {
            let answer = try await stage.server.patch(
                "Observation\(mark)\(stage.observation)", Self.amend, as: token)
            #expect(answer.status == status, "\(answer.text)")
        }
    }

    @Test func aLaunchReachesNoOtherPatientByPatchConditionOrHistory() async throws {
        let stage = try await Stage.make()
        let server = stage.server
        let token = try await token(stage, "launch patient/Observation.cruds")
        func finding(_ patient: String) -> String {
            #","status":"final","code":{"text":"x"},"subject":{"reference":"Patient/\#(patient)"}"#
        }
        // One that was filed under the other patient at first.
        try await server.put("Observation/refiled", finding(stage.other))
        try await server.put("Observation/refiled", finding(stage.patient))
        let hidden = try await Stage.create(server, "Observation", finding(stage.other))
        let height = try server.height
        for target in ["Observation/\(hidden)", "Observation?_id=\(hidden)"] {
            #expect(try await server.patch(target, Self.amend, as: token).status == 404)
            #expect(try await server.send("DELETE", "/fhir/\(target)", as: token).status == 204)
        }
        let move =
            #"{"op":"replace","path":"/subject/reference","value":"Patient/\#(stage.other)"}"#
        #expect(try await server.patch("Observation/refiled", move, as: token).status == 403)
        #expect(try server.height == height)
        for path in ["_history", "Observation/_history"] {
            let receipts = try server.node.access.newestPlace().receipts
            let history = try await server.send("GET", "/fhir/\(path)", as: token)
            #expect(history.text.ranges(of: stage.patient).count == 2, "\(history.text)")
            #expect(!history.text.contains(stage.other))
            #expect(try server.node.access.newestPlace().receipts > receipts)
        }
        let reading = try await self.token(stage, "launch user/Observation.r")
        #expect(try await server.send("GET", "/fhir/_history", as: reading).bundleEntries.isEmpty)
    }
}
