import FHIR
import Foundation
import Identity
import LedgerCore
import Testing

/// What pages say, and what their scripts are told.
@Suite(.serialized, .sharedServer) struct ConsolePageTests {
    /// Stores a resource and gives its id.
    private func store(_ type: String, _ fields: String) async throws -> String {
        let answer = try await SharedServer.server.send(
            "POST", "/fhir/\(type)", json: #"{"resourceType":"\#(type)",\#(fields)}"#)
        #expect(answer.status == 201, "\(answer.text)")
        return try #require(answer.json["id"] as? String)
    }

    /// Mails say that something is in the inbox, also to people who have a browser alone.
    @Test func theInboxIsAPage() async throws {
        let server = try SharedServer.server
        let key = WalletKey.generate()
        let person = try await server.enrol(key, roles: [.patient])
        let patient = try await store(
            "Patient", #""identifier":[{"system":"urn:cairn:person","value":"\#(person)"}]"#)
        let browser = try await SessionTests.browser(server, as: .wallet(key))
        let page = try await browser.send("GET", "/inbox")
        #expect(page.status == 200)
        for words in [
            "A record of yours was written", #"href="/patients/\#(patient)/access""#,
            #"href="/keys""#, #"href="/releases""#,
        ] {
            #expect(page.text.contains(words), "\(words): \(page.text)")
        }
    }

    @Test func aFileThatOthersKeepIsNoneToDownload() async throws {
        let patient = try await store("Patient", #""active":true"#)
        let address = "https://pictures.example/41"
        let document = try await store(
            "DocumentReference",
            #""status":"current","subject":{"reference":"Patient/\#(patient)"},"#
                + #""content":[{"attachment":{"url":"\#(address)"}},"#
                + #"{"attachment":{"data":"QQ=="}}]"#)
        let record = try await SharedServer.server.send(
            "GET", "/patients/\(patient)/records/DocumentReference/\(document)")
        let files = try #require(record.json["files"] as? [[String: Any]], "\(record.text)")
        #expect(files.map { $0["elsewhere"] as? String } == [address, nil])
    }

    @Test func anInfantIsAMonthOld() async throws {
        let server = try SharedServer.server
        let born = FHIRTime.date(Int64(server.clock()) - 40 * 86_400_000)
        let patient = try await store("Patient", #""birthDate":"\#(born)""#)
        let page = try await server.send("GET", "/patients/\(patient)")
        #expect(page.text.contains("1 month, born"), "\(page.text)")
    }

    /// Who was away for a while has a list without gaps.
    @Test func aStreamBeginsWithAsManyBlocksAsAreWanted() async throws {
        let server = try SharedServer.server
        for _ in 0..<3 { _ = try await store("Patient", #""active":true"#) }
        let told = try await server.events(after: nil, blocks: 1, more: "&missed=3")
        #expect(try told.first ?? .max < server.height, "\(told)")
    }
}
