import AccessAudit
import AccessPolicy
import ClientKit
import Contracts
import Crypto
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import TestSupport
import Testing

/// Bulk Data `$export` over a live socket.
@Suite struct BulkExportTests {
    private static let ann = ["Observation/ann-1", "Patient/ann"]
    private static let bob = ["Observation/bob-1", "Patient/bob"]

    private static func observation(of patient: String, _ text: String = "pulse") -> String {
        #","status":"final","code":{"text":"\#(text)"},"#
            + #""subject":{"reference":"Patient/\#(patient)"}"#
    }

    /// A server with two patients, a group whose one current member is Ann, and an organization.
    private func withRecords(_ body: (TestServer) async throws -> Void) async throws {
        try await TestServer.with { server in
            try await server.store([
                ("Patient/ann", ",\r\n  \"name\": [ {\"text\": \"Ann \\\" Q. \\\\\"} ]\n"),
                ("Patient/bob", #","name":[{"family":"Plaintextson"}]"#),
                ("Observation/ann-1", Self.observation(of: "ann")),
                ("Observation/bob-1", Self.observation(of: "bob")),
                ("Organization/clinic", ""),
                (
                    "Group/ward",
                    #","type":"person","actual":true,"member":["#
                        + #"{"entity":{"reference":"Patient/ann"}},"#
                        + #"{"entity":{"reference":"Patient/bob"},"period":{"end":"2020"}}]"#
                ),
            ])
            try await body(server)
        }
    }

    @Test func eachLevelExportsItsRecords() async throws {
        try await withRecords { server in
            let bob = #"{"name":"patient","valueReference":{"reference":"Patient/bob"}}"#
            let type = #"{"name":"_type","valueString":"Observation"}"#
            let cases: [(target: String, parameters: String?, expected: [String])] = [
                ("$export", nil, Self.ann + Self.bob + ["Group/ward", "Organization/clinic"]),
                ("Patient/%24export", nil, Self.ann + Self.bob + ["Group/ward"]),
                ("Group/ward/$export", nil, Self.ann + ["Group/ward"]),
                ("Patient/$export", "\(bob),\(type)", ["Observation/bob-1"]),
                (
                    "Group/ward/$export?_type=Patient&_type=Organization,Flag"
                        + "&_outputFormat=application/fhir+ndjson", nil,
                    ["Organization/clinic", "Patient/ann"]
                ),
            ]
            var started: [(status: String, nurse: TestServer.Credential)] = []
            for (target, parameters, _) in cases {
                let nurse = try await server.nurse().credential
                started.append(
                    (try await server.kickOff(target, as: nurse, parameters: parameters), nurse))
            }
            for ((target, _, expected), (status, nurse)) in zip(cases, started) {
                let export = try await server.download(status, as: nurse)
                #expect(export.references == expected.sorted(), "\(target)")
                #expect(export.lines["error"] == nil)
                let manifest = export.manifest
                #expect(manifest.json["requiresAccessToken"] as? Bool == true)
                #expect((manifest.json["request"] as? String)?.hasSuffix(target) == true)
                #expect(manifest.headers["expires"] != nil)
                guard expected.contains("Patient/ann") else { continue }
                let name = #""name":[{"text":"Ann \" Q. \\"}]"#
                #expect(export.lines["output"]?.contains { $0.contains(name) } == true)
            }
        }
    }

    @Test func badRequestsAreRefusedUnlessLenient() async throws {
        try await withRecords { server in
            for (method, target, status) in [
                ("GET", "$export?_type=patient", 400), ("GET", "$export?_since=yesterday", 400),
                ("GET", "$export?_outputFormat=text/csv", 400),
                ("GET", "$export?_typeFilter=Patient%3Factiv=true", 400),
                ("GET", "$export?_typeFilter=patient%3Factive=true", 400),
                ("GET", "$export?_typeFilter=Patient%3F_sort=name", 400),
                ("GET", "$export?_typeFilter=Patient%3Fname=", 400),
                ("GET", "$export?_typeFilter=Patient", 400),
                ("GET", "$export?patient=Patient/ann", 400), ("GET", "Group/none/$export", 404),
                ("POST", "Group/ward/$export?patient=Patient/bob", 422), ("HEAD", "$export", 405),
                ("GET", "_export/none", 404),
            ] {
                let answer = try await server.send(method, "/fhir/\(target)")
                #expect(answer.status == status, "\(target): \(answer.text)")
            }
            for body in [#"{"resourceType":"Patient"}"#, "{"] {
                #expect(try await server.send("POST", "/fhir/$export", json: body).status == 400)
            }
            let export = try await server.download(
                try await server.kickOff(
                    "$export?_type=Patient,Nothing&_elements=id",
                    prefer: "respond-async, handling=lenient"))
            #expect(export.references == ["Patient/ann", "Patient/bob"])
            #expect(export.lines["error"]?.count == 2)
        }
    }

    /// The first export has several pages of the index and several chunks.
    @Test func sinceContinuesFromTheTransactionTime() async throws {
        try await withRecords { server in
            let long = Self.observation(of: "ann", String(repeating: "x", count: 4_000))
            let many = (0..<300).map { ("Observation/many-\($0)", long) }
            try await server.store(many)
            let gone = many.dropFirst(20).map {
                #"{"request":{"method":"DELETE","url":"\#($0.0)"}}"#
            }
            #expect(try await server.send("DELETE", "/fhir/Observation/many-0").status == 204)
            let first = try await server.download(
                try await server.kickOff("Group/ward/$export?_type=Observation"))
            #expect(first.references == (many.dropFirst().map(\.0) + [Self.ann[0]]).sorted())

            try await server.store([("Observation/ann-1", Self.observation(of: "ann", "new"))])
            _ = try await server.send("POST", "/fhir", json: Family.bundle("transaction", gone))
            #expect(try await server.send("DELETE", "/fhir/Observation/bob-1").status == 204)
            let time = try #require(first.manifest.json["transactionTime"] as? String)
            let second = try await server.download(
                try await server.kickOff("Group/ward/$export?_since=\(time)"))
            #expect(second.references == [Self.ann[0]])
            let deleted = try #require(second.lines["deleted"])
            #expect(
                deleted.count == gone.count && zip(deleted, gone).allSatisfy { $0.contains($1) })
            // The first export still has the versions of its time.
            #expect(try await server.download(first.status).lines == first.lines)
        }
    }

    @Test func consentDecidesRecordByRecordAndAgainAtEachDownload() async throws {
        try await withRecords { server in
            let (nurse, credential) = try await server.nurse()
            let target = "$export?_type=Patient,Observation&_since=2020-01-01T00:00:00+01:00"
            func export() async throws -> DownloadedExport {
                try await server.download(
                    try await server.kickOff(target, as: credential), as: credential)
            }
            let before = try await export()
            #expect(before.references == (Self.ann + Self.bob).sorted())
            #expect(try await server.exportedRecords(of: "bob", by: nurse) == 2)

            var provision = AccessRule.Provision(.people([nurse]))
            provision.operations = Choice([.export])
            try await server.object(provision, patient: "bob")
            let readable = try await export()
            #expect(readable.references == Self.ann && readable.lines["error"]?.count == 2)

            // What is hidden leaves no trace, not even its deletion.
            provision.operations = Choice([.read])
            try await server.object(provision, patient: "bob")
            #expect(try await server.send("DELETE", "/fhir/Observation/bob-1").status == 204)
            let hidden = try await export()
            #expect(hidden.references == Self.ann && Array(hidden.lines.keys) == ["output"])
            for path in before.files["output"] ?? [] {
                #expect(try await server.send("GET", path, as: credential).status == 403)
            }
            #expect(try await server.exportedRecords(of: "bob", by: nurse) == 2)
        }
    }

    @Test func onlyTheRequesterReachesAJobWhileTheirRoleLasts() async throws {
        try await withRecords { server in
            let key = WalletKey.generate()
            let person = try await server.enrol(key, roles: [.nurse, .researcher])
            let export = try await server.download(
                try await server.kickOff("$export", as: .wallet(key)), as: .wallet(key))
            let file = try #require(export.files["output"]?.first)
            for (method, path) in [
                ("GET", export.status), ("GET", file), ("DELETE", export.status),
            ] {
                #expect(try await server.send(method, path).status == 404)
                let stranger = try await server.send(method, path, as: TestServer.Credential.none)
                #expect(stranger.status == 401)
            }
            var command = WirePeopleCommand()
            command.revokeRole.person = person.bytes.field
            command.revokeRole.role = Role.nurse.rawValue
            try await server.govern(command)
            for path in [export.status, file] {
                #expect(try await server.send("GET", path, as: .wallet(key)).status == 403)
            }
        }
    }

    @Test func aBackendServiceExportsWhatItsScopesAllow() async throws {
        try await withRecords { server in
            let (person, own) = try await server.nurse()
            let token = try server.backendService(actingAs: person)
            let patients = try await token("system/Patient.rs system/Observation.r")
            let refused = try await server.send(
                "GET", "/fhir/$export?_type=Observation", as: patients)
            #expect(refused.status == 403)
            let export = try await server.download(
                try await server.kickOff("$export", as: patients), as: patients)
            #expect(export.references == ["Patient/ann", "Patient/bob"])
            let file = try #require(export.files["output"]?.first)
            for (credential, status) in [
                (try await token("system/*.read"), 200), (try await token("system/Flag.rs"), 403),
                (own, 404),
            ] {
                #expect(try await server.send("GET", file, as: credential).status == status)
            }
        }
    }

    @Test func filesAreEncryptedAndCancellingRemovesThem() async throws {
        try await withRecords { server in
            let export = try await server.download(try await server.kickOff("$export"))
            let paths = try [server.exportFolder, server.exportListFolder].flatMap { folder in
                try FileSystem.names(in: folder).map { "\(folder)/\($0)" }
            }
            for url in paths.map({ URL(filePath: $0) }) {
                var bytes = try Data(contentsOf: url)
                for word in ["Plaintextson", "resourceType", "Patient", "record"] {
                    #expect(bytes.range(of: Data(word.utf8)) == nil)
                }
                bytes[bytes.count / 2] ^= 1
                try bytes.write(to: url)
            }
            let file = try #require(export.files["output"]?.first)
            #expect(try await server.send("GET", file).status == 500)

            let unfinished = try await server.kickOff("$export")
            for status in [unfinished, export.status] {
                #expect(try await server.send("DELETE", status).status == 202)
                let answer = try await server.send("GET", status)
                #expect(answer.status == 404 && answer.isOutcome)
            }
            #expect(try await server.send("GET", file).status == 404)
            _ = try await server.download(try await server.kickOff("$export?_type=Flag"))
            #expect(try FileSystem.names(in: server.exportListFolder) == [])
            #expect(try FileSystem.names(in: server.exportFolder).count == 1)
        }
    }

    @Test func anErasureDestroysTheExportsThatHaveTheRecord() async throws {
        try await withRecords { server in
            let all = try await server.kickOff("$export")
            let ward = try await server.kickOff("Group/ward/$export")
            let file = try #require(try await server.download(all).files["output"]?.first)
            _ = try await server.download(ward)
            let record = try await server.node.records.read(
                type: "Observation", id: "bob-1", for: .rule
            ).row
            let key = WalletKey.generate()
            let officer = try await server.enrol(key, roles: [.privacyOfficer])
            let act = ErasureContractCommand.request(
                records: [record.record], ground: "unlawful", reason: "checked")
            let item = try server.stamped(act.bytes, of: "erasure", by: officer, key)
            let result = try await server.submit(item, as: .wallet(key))
            try #require(result.error + result.receipt.refused == "")
            let erasure = Intent.id(of: [UInt8](item.intent))
            let certificate = try await server.send(
                "GET", "/api/v1/erasures/\(erasure)/certificate")
            try #require(certificate.status == 200, "\(certificate.text)")

            for path in [all, file] { #expect(try await server.send("GET", path).status == 410) }
            #expect(try FileSystem.names(in: server.exportFolder) == [String(ward.suffix(32))])
            #expect(try await server.download(ward).references.contains("Patient/ann"))
        }
    }
}

extension TestServer {
    fileprivate func nurse() async throws -> (person: Identifier, credential: Credential) {
        let key = WalletKey.generate()
        return (try await enrol(key, roles: [.nurse]), .wallet(key))
    }

    /// How many records of a patient the audit log shows as exported by somebody.
    fileprivate func exportedRecords(of patient: String, by person: Identifier) async throws -> Int
    {
        let subject = try await node.records.read(type: "Patient", id: patient, for: .rule).sidecar
            .patient
        return try node.access.log.receipts(after: 0, limit: 1_000).filter {
            $0.kind == "export" && Identifier($0.subject) == subject
                && Identifier($0.person) == person
        }.flatMap(\.records).count
    }

    /// Registers a SMART backend service; gives a function that gets its tokens.
    fileprivate func backendService(actingAs person: Identifier) throws
        -> (_ scope: String) async throws -> Credential
    {
        let key = P384.Signing.PrivateKey()
        let jwk = SignedJWT.jwk(key.publicKey.x963Representation, "P-384")
        var registry = ClientRegistry()
        registry.clients = [
            OAuthClient(
                id: "etl", name: "ETL", redirects: [], launch: nil, person: "\(person)",
                keys: try JWKSet(json: Array(#"{"keys":[\#(jwk)]}"#.utf8)).keys)
        ]
        try Data(try registry.json()).write(
            to: URL(filePath: node.configuration.directory.clientsFile))
        return { scope in
            let assertion = try SignedJWT.assertion(
                of: "etl", for: "http://127.0.0.1:\(port)/oauth/token", id: UUID().uuidString,
                expiresSeconds: Int64(clock() / 1_000) + 240, key: key)
            let form =
                "grant_type=client_credentials&scope=\(scope.replacing(" ", with: "+"))"
                + "&client_assertion_type=\(ClientAssertion.type)&client_assertion=\(assertion)"
            let issued = try await send(
                "POST", "/oauth/token", as: Credential.none,
                headers: [("content-type", "application/x-www-form-urlencoded")],
                body: Array(form.utf8))
            return .token(try #require(issued.json["access_token"] as? String, "\(issued.text)"))
        }
    }
}
