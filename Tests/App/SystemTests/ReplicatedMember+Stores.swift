import Foundation
import Testing

/// Feature state at a member with two nodes, by way of the names that administrators give people.
extension ReplicatedMember {
    private static func page(at client: HTTPClient) async throws -> String {
        let me = try await client.get("/api/v1/people/me")
        return "/people/\(try #require(me.object["id"] as? String))/name"
    }

    /// Names the caller.
    static func name(_ name: String, at client: HTTPClient) async throws {
        let answer = try await client.send(
            "POST", try await page(at: client), Data("name=\(name)".utf8),
            type: "application/x-www-form-urlencoded")
        #expect(answer.status < 400, "\(answer)")
    }

    static func rename(_ old: String, to new: String, at client: HTTPClient) async throws {
        try await expectName(old, at: client)
        try await name(new, at: client)
    }

    /// The page is not forwarded, so it shows what that node has.
    static func expectName(_ name: String, at client: HTTPClient) async throws {
        let answer = try await client.get(try await page(at: client))
        #expect(String(decoding: answer.body, as: UTF8.self).contains(name), "\(answer)")
    }

    /// A file that only the replica has was removed while that was away, unless the node is from a
    /// release that did not replicate stores. The second node is the replica.
    func filesThatOnlyTheReplicaHas() async throws {
        let manager = FileManager.default
        let folders = [first, second].map { $0.settings.data + "/roster" }
        let name = try #require(try manager.contentsOfDirectory(atPath: folders[0]).first)
        for isUpgraded in [true, false] {
            try await second.stop()
            for folder in [first.settings.data + "/inventory/roster", folders[0]] {
                try manager.removeItem(atPath: "\(folder)/\(name)")
            }
            if isUpgraded {
                try manager.removeItem(atPath: second.settings.data + "/stores-replicated")
            }
            try await second.start()
            try await expect(second, "role: replica; in sync")
            for folder in folders {
                #expect(manager.fileExists(atPath: "\(folder)/\(name)") == isUpgraded)
            }
        }
    }
}
