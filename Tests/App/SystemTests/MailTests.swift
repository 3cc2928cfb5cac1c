import CairnClient
import Foundation
import TestSupport
import Testing

/// Mail that says that there is something, to the operator's mail server and from there on.
@Suite("Mail", .enabled(if: MailService.isThere, MailService.absence))
struct MailTests {
    @Test func itSaysNothingOfWhatHappened() async throws {
        let service = try await MailService.start()
        let folder = service.folder
        let configuration = """
            {"mailServer": "localhost:\(service.ports.startTLS)", "mailStartTLS": true,
             "mailFrom": "cairn@hospital.example", "mailUser": "cairn",
             "mailPassword": "\(folder.path)/password",
             "mailCertificates": "\(folder.path)/server.pem"}
            """
        try folder.write(Data("secret\n".utf8), to: "password")
        try folder.write(Data(configuration.utf8), to: "serve.json")
        let node = try await RunningServer.start(
            folder.path + "/node", arguments: ["--config", folder.path + "/serve.json"])
        let client = try await node.client()
        let body =
            #"{"resourceType":"Subscription","status":"requested","reason":"news","#
            + #""criteria":"urn:cairn:topic:inbox","channel":{"type":"email","#
            + #""endpoint":"mailto:ada@home.example"}}"#
        let made = try await client.send("POST", "/fhir/Subscription", Data(body.utf8))
        let id = try #require(made.object["id"] as? String, "\(made)")
        try await Network.eventually("the first mail is there") {
            let answer = try await client.get("/fhir/Subscription/\(id)")
            return (try service.mails().count == 1, "\(answer) \(service.process.stderr)")
        }
        let mail = try #require(try service.mails().first)
        #expect(mail.sender == "cairn@hospital.example" && mail.receivers == ["ada@home.example"])
        #expect(mail.lines.contains("Subject: Look into your inbox"))
        #expect(!mail.lines.joined().contains(id), "\(mail)")
        // To end it and begin again brings no other: it could be anybody's address.
        #expect(try await client.send("DELETE", "/fhir/Subscription/\(id)").status == 204)
        let again = try await client.send("POST", "/fhir/Subscription", Data(body.utf8))
        #expect(again.status == 201, "\(again)")

        // Whoever has lost their keys cannot ask for it: their record says where they are told.
        func run(_ arguments: String...) async throws -> String {
            let result = try await node.run(arguments)
            #expect(result.exit == 0, "\(arguments): \(result)")
            return result.stdout
        }
        _ = try await run("person", "grant", "privacy-officer", try await Self.id(client))
        for (type, role, name) in [
            ("Patient", "patient", "eve"), ("Practitioner", "nurse", "max"),
            ("Patient", "patient", "ann"),
        ] {
            let wallet = "\(folder.path)/\(name).wallet"
            let shown = try await run("wallet", "new", "--out", wallet, "--json")
            let person = try #require(try JSONText(Data(shown.utf8))["person"]?.text)
            _ = try await run("person", "enrol", "--wallet-public", wallet, "--role", role)
            let record =
                #"{"resourceType":"\#(type)","id":"\#(name)","identifier":[{"system":"#
                + #""urn:cairn:person","value":"\#(person)"}],"#
                + #""telecom":[{"system":"email","value":"\#(name)@home.example"}]}"#
            let put = try await client.send("PUT", "/fhir/\(type)/\(name)", Data(record.utf8))
            #expect(put.status == 201)
            if name == "ann" {
                // Afterwards nothing says who she is.
                _ = try await run(
                    "erase", "Patient/ann", "--ground", "unlawful", "--out",
                    "\(folder.path)/ann.cairn")
            } else {
                _ = try await run("person", "grant", "guardian", person)
            }
            try await Network.eventually("\(name) is told as well") {
                let mails = try service.mails()
                return (mails.last?.receivers == ["\(name)@home.example"], "\(mails)")
            }
        }
        #expect(try service.mails().count { $0.receivers == mail.receivers } == 1)
        #expect(try await node.stop().exit == 0)
    }

    /// Of who asks.
    private static func id(_ client: HTTPClient) async throws -> String {
        try #require(try await client.get("/api/v1/people/me").object["id"] as? String)
    }

    /// The server takes mail and passwords in the clear as well, and prints what it took.
    @Test func nothingGoesOutWithoutTLS() async throws {
        let service = try await MailService.start()
        let own = [UInt8](try Data(contentsOf: service.folder.url("server.pem")))
        func send(_ subject: String, _ port: Int, startTLS: Bool, _ certificates: [UInt8]?)
            async throws
        {
            let sender = try #require(MailAddress("cairn@hospital.example"))
            try await MailServer(
                host: "localhost", port: port, startTLS: startTLS, sender: sender,
                account: ("cairn", "secret"), certificates: certificates
            ).send(
                to: sender, subject: subject, [".", "a line"],
                date: "Mon, 02 Mar 2026 10:00:00 +0000", id: "1")
        }
        let ports = service.ports
        let refusal = await #expect(throws: MailServer.Refusal.self) {
            try await send("in the clear", ports.clear, startTLS: true, own)
        }
        #expect(refusal?.description == "the mail server offers no TLS")
        for (port, startTLS) in [(ports.tls, false), (ports.startTLS, true)] {
            await #expect(throws: (any Error).self) {
                try await send("to a stranger", port, startTLS: startTLS, nil)
            }
            try await send("over TLS", port, startTLS: startTLS, own)
        }
        try await Network.eventually("two mails are there") {
            let mails = try service.mails()
            return (mails.count >= 2, "\(mails) \(service.process.stderr)")
        }
        for mail in try service.mails() {
            #expect(mail.lines.contains("Subject: over TLS"), "\(mail)")
            #expect(mail.lines.suffix(2) == [".", "a line"], "\(mail)")
        }
    }
}

/// A mail server of others, aiosmtpd: `Tests/Interop/mail.py`.
private struct MailService {
    /// Debian's package is for the system's Python. In CI the tests fail without it.
    private static let python = "/usr/bin/python3"
    static let isThere =
        ProcessInfo.processInfo.environment["CI"]?.isEmpty == false
        || FileManager.default.fileExists(atPath: "/usr/lib/python3/dist-packages/aiosmtpd/smtp.py")
    static let absence: Comment =
        "no aiosmtpd for Debian's Python; Scripts/install-packages.sh --tests installs it"

    /// What it took.
    struct Mail: Decodable {
        let sender: String
        let receivers: [String]
        let lines: [String]
    }

    let folder: TempFolder
    let process: ChildProcess
    let ports: (tls: Int, startTLS: Int, clear: Int)

    static func start() async throws -> MailService {
        let folder = try TempFolder("mail")
        let script = CairnBinary.repository.appending(path: "Tests/Interop/mail.py").path
        let process = try ChildProcess(python, [script, folder.path])
        try await Network.eventually("the mail server listens") {
            (process.stdout.contains("\n"), process.stderr)
        }
        let ports = process.stdout.split(whereSeparator: \.isWhitespace).compactMap { Int($0) }
        try #require(ports.count == 3)
        return MailService(
            folder: folder, process: process, ports: (ports[0], ports[1], ports[2]))
    }

    func mails() throws -> [Mail] {
        try process.stdout.split(separator: "\n").dropFirst().map {
            try JSONDecoder().decode(Mail.self, from: Data($0.utf8))
        }
    }
}
