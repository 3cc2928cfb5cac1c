import ClientKit
import Foundation
import Identity
import LedgerCore
import Testing

/// Two patients with accounts, and the staff who correct their records.
struct CorrectionStage {
    static let markup = "<b>x</b> & y"
    static let escaped = "&lt;b&gt;x&lt;/b&gt; &amp; y"

    /// Somebody at the console, whose wallet key stands in for the browser's.
    struct User {
        let server: TestServer
        let person: Identifier
        let key = WalletKey.generate()

        init(_ role: Role, at server: TestServer) async throws {
            self.server = server
            person = try await server.enrol(key, roles: [role])
        }

        func get(_ path: String) async throws -> TestResponse {
            try await server.send("GET", path, as: .wallet(key))
        }

        func post(_ path: String, _ fields: [String: String]) async throws -> TestResponse {
            let body = fields.map { "\($0)=\(RequestTarget.segment($1))" }.joined(separator: "&")
            return try await server.send(
                "POST", path, as: .wallet(key),
                headers: [("content-type", "application/x-www-form-urlencoded")],
                body: Array(body.utf8))
        }

        func correct(_ members: String) async throws -> TestResponse {
            try await server.send(
                "POST", "/api/v1/corrections", as: .wallet(key), json: "{\(members)}")
        }

        /// What the inbox's notices of one kind are about.
        func notices(_ kind: String) async throws -> [String] {
            let all = try #require(await get("/api/v1/inbox").json["notices"] as? [[String: Any]])
            return all.filter { $0["kind"] as? String == kind }.compactMap {
                $0["about"] as? String
            }
        }

        /// Posts a form, signs the commands that come back, and returns the last transaction's id.
        @discardableResult
        func sign(_ path: String, _ fields: [String: String]) async throws -> String {
            let page = try await post(path, fields).text
            let rest = try #require(
                page.components(separatedBy: "data-commands=\"erasure:1:").dropFirst().first,
                "\(page)")
            let command = try #require(Hex.decode(String(rest.prefix { $0 != "\"" })))
            let (id, problem) = try await submit(command)
            try #require(problem == "")
            return id
        }

        func submit(_ command: [UInt8]) async throws -> (id: String, problem: String) {
            let item = try server.stamped(command, of: "erasure", by: person, key)
            let result = try await server.submit(item, as: .wallet(key))
            return ("\(Intent.id(of: [UInt8](item.intent)))", result.error + result.receipt.refused)
        }
    }

    let server: TestServer
    let doctor: User
    let nurse: User
    /// Whose records are `Patient/ada` and `Patient/ben`.
    let ada: User
    let ben: User

    init(_ server: TestServer) async throws {
        self.server = server
        doctor = try await User(.practitioner, at: server)
        nurse = try await User(.nurse, at: server)
        ada = try await User(.patient, at: server)
        ben = try await User(.patient, at: server)
        for (reference, user, name) in [
            ("Patient/ada", ada, "Ada"), ("Patient/ben", ben, "Ben"),
            ("Practitioner/lee", doctor, "Lee"),
        ] {
            try await put(
                reference,
                #""name":[{"given":["\#(name)"],"family":"Moss","text":"\#(name) Moss"}],"#
                    + #""identifier":[{"system":"urn:cairn:person","value":"\#(user.person)"}]"#)
        }
    }

    static func with(_ body: (CorrectionStage) async throws -> Void) async throws {
        try await TestServer.with { try await body(try await CorrectionStage($0)) }
    }

    /// Stores a resource as the doctor.
    func put(_ reference: String, _ members: String) async throws {
        let parts = reference.split(separator: "/")
        let answer = try await server.send(
            "PUT", "/fhir/\(reference)", as: .wallet(doctor.key),
            json: #"{"resourceType":"\#(parts[0])","id":"\#(parts[1])",\#(members)}"#)
        try #require([200, 201].contains(answer.status), "\(answer.text)")
    }

    /// Stores a high potassium value of Ada's.
    func putResult(_ id: String, status: String = "final", more: String = "") async throws {
        try await put(
            "Observation/\(id)",
            #""status":"\#(status)","code":{"text":"Potassium"},"#
                + #""subject":{"reference":"Patient/ada","display":"Ada Moss"},"#
                + #""valueQuantity":{"value":6.50,"unit":"mmol/L"},"#
                + #""interpretation":[{"coding":[{"code":"H"}]}],"#
                + #""referenceRange":[{"low":{"value":3.5},"high":{"value":5.1}}]"# + more)
    }

    /// A resource as the doctor reads it.
    func text(_ reference: String) async throws -> String {
        try await doctor.get("/fhir/\(reference)").text
    }
}
