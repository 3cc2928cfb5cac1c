import CLIKit
import Contracts
import Etcd
import EtcdOrdering
import FHIR
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import LocalEtcd
import NodeSupport
import Replication
import TestSupport
import Testing
import Vault

@testable import AdminCLI
@testable import NodeTestSupport
@testable import Profiles

@Suite(.features) struct RequiredProfileTests {
    private static let profile = differential(
        "p", "Patient", elements: "{path:'Patient.gender',min:1}")
    private static let bad = "{resourceType:'Patient',id:'a'}"
    private static let good = "{resourceType:'Patient',id:'a',gender:'male'}"

    @Test(arguments: ["gnu", "pax", "ustar"]) func longNamesAreRead(format: String) throws {
        #expect(
            try FHIRPackage(archive: archive(format: format, Self.profile)).resources.count == 1)
    }

    @Test func packagesAreInstalledRequiredAndRemoved() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            try await install(network[0].administrator)
            try await network[0].stop()
            try await network[0].start()
            try await submit(network[0].administrator)
            try await write(network[0].administrator)
            // The node's own writes are exempt.
            _ = try await network[0].put("Patient", "own")
            try await remove(network[0].administrator)
            try await search(network)
            try await store(network[0].administrator)
        }
    }

    @Test(.enabled(if: Soak.isOn && LocalEtcd.isInstalled, "runs in make soak, with etcd"))
    func aReplicaEnforcesThemAfterAFailover() async throws {
        let folder = try TestFolder()
        let etcd = try LocalEtcd(folder: folder.path + "/etcd", count: 1)
        defer { withExtendedLifetime(folder) { etcd.stop() } }
        try await etcd.start()
        try await TestNetwork.with(["Hospital"]) { node in
            node.etcd.endpoints = etcd.endpoints
            node.founding.etcd = etcd.endpoints
            node.etcd.authority = etcd.authority
            node.etcd.key = etcd.key
            node.etcd.certificate = etcd.certificate
            let backends = (1...6).map { "{name:'s\($0)',directory:'\(folder.path)/\($0)'}" }
            try node.directory.create()
            try Data(expanded("{providers:[\(backends.joined(separator: ","))]}").utf8)
                .write(to: URL(filePath: node.directory.providersFile))
        } _: { network in
            let replica = try await replica(in: network)
            try await install(network[0].administrator)
            try await network[0].stop(andContinueAt: replica)
            try await network[0].administrator.wait("/readyz", for: "role: primary")
            try await write(network[0].administrator)
        }
    }

    /// An intent that its author built.
    private func submit(_ admin: TestPerson) async throws {
        let bytes = Array(expanded(Self.bad).utf8)
        let secret = LedgerCore.Digest.sha256([1])
        let write = RecordsCommand.Write(
            record: .random(), previous: 0, commitment: Commitment(content: bytes, secret: secret))
        let now = admin.member.clock.now()
        var content = WireContent()
        var item = WireSubmitItem()
        var request = WireSubmitRequest()
        content.content = bytes.field
        content.secret = secret.bytes.field
        content.mediaType = "application/fhir+json"
        item.contents = [content]
        item.intent =
            Intent(
                network: admin.wallet.network, channel: CairnNode.channel, author: admin.id,
                notBeforeMs: now - 30_000, notAfterMs: now + 120_000, nonce: .random(),
                contract: "records", contractVersion: 1, command: RecordsCommand.bytes([write])
            ).bytes.field
        let id = Intent.id(of: Array(item.intent))
        let key = admin.wallet.defaultKey.signingKey
        item.stamps = [try EStamp(intent: id, purpose: .author, signingWith: key).wire]
        request.items = [item]
        let reply = try await admin.send(
            "POST", "/api/v1/ledger/\(CairnNode.channel)/transactions", body: Wire.encode(request),
            type: "application/x-protobuf")
        #expect(reply.shows("does not conform"), "\(reply.text)")
    }

    private func replica(in network: TestNetwork) async throws -> TestMember {
        let member = network[0]
        try await network.eventually("it orders") {
            member.node.consortium.status?.isConnected == true
        }
        var configuration = member.node.configuration
        configuration.directory = DataDirectory(member.directory.path + "-replica")
        let draft = try ReplicaDraft(of: member.directory, at: configuration.directory)
        var command = WireMembersCommand()
        command.addNode.node = draft.description
        try await member.administrator.stamp("members", Wire.encode(command), version: 3)
        try draft.finish(requiresReplica: false)
        try FileSystem.copy(
            member.directory.administratorWallet, to: configuration.directory.administratorWallet,
            mode: 0o600)
        let replica = try await TestMember(member.name, configuration, member.clock)
        try await member.administrator.wait("/readyz", for: "1 of 1 replicas in sync")
        return replica
    }

    private func install(_ admin: TestPerson) async throws {
        let codes = "{resourceType:'ValueSet',url:'a:v',compose:{include:[{system:'a:s',"
        let first = try archive(Self.profile, codes + "concept:[{code:'listed'}]}]}}")
        func send(_ bytes: [UInt8], _ status: Int, _ words: String) async throws {
            let reply = try await admin.send(
                "POST", "/api/v1/packages", body: bytes, type: "application/gzip")
            #expect(reply.status == status && reply.shows(words), "\(reply.text)")
        }
        try await send(first.dropLast(9), 422, "truncated")
        try await send(Array("<html>".utf8), 422, "not a tar archive")
        try await send(archive(Self.profile, "{"), 422, "2.json")
        try await send(archive(fhir: "5.0.0", Self.profile), 422, "FHIR 5.0.0")
        try await send(archive(Self.profile), 200, #""missing":["y#2"]"#)
        try await send(first, 200, "replaced")
        try await send(first, 200, "unchanged")
        try await admin.expect("GET /fhir/metadata", nil, 200, #"Profile":["http://x/p"]"#)
        try await admin.expect("GET /fhir/ValueSet/$expand?url=a:v", nil, 200, "listed")
        try await admin.expect("PUT /fhir/Patient/a", Self.bad, 201)
        try await admin.expect(
            "GET /fhir/Patient/a/$validate?profile=p", nil, 200, "Patient.gender")
        try await admin.expect("POST /api/v1/profiles/require", "{profiles:['pp']}", 400, "x/p|1")
        try await admin.expect("POST /api/v1/profiles/require", "{profiles:['p']}", 200)
        let laxer = differential("p", "Patient", version: "2", elements: "{path:'Patient'}")
        try await send(archive(version: "2", laxer), 200, "installed")
    }

    private func write(_ admin: TestPerson) async throws {
        let shadow = differential("p", "Patient", elements: "{path:'Patient'}")
        try await admin.expect("PUT /fhir/StructureDefinition/p", shadow, 201)
        try await admin.expect("PUT /fhir/Patient/a", Self.good, 200)
        let entry = "entry:[{request:{method:'PUT',url:'Patient/a'},resource:\(Self.bad)}]"
        for (request, body, status) in [
            ("POST /fhir/Patient", Self.bad, 422), ("PUT /fhir/Patient/a", Self.bad, 422),
            ("PUT /fhir/Patient?_id=a", Self.bad, 422),
            ("PATCH /fhir/Patient/a", "[{op:'remove',path:'/gender'}]", 422),
            ("PATCH /fhir/Patient?_id=a", "[{op:'remove',path:'/gender'}]", 422),
            ("POST /fhir", "{resourceType:'Bundle',type:'transaction',\(entry)}", 422),
            ("POST /fhir", "{resourceType:'Bundle',type:'batch',\(entry)}", 200),
            ("POST /fhir/Patient/$validate?mode=create", Self.bad, 200),
        ] {
            let place = body.contains("transaction") ? "Bundle.entry[0].resource/" : ""
            try await admin.expect(request, body, status, place + "Patient.gender")
        }
        #expect(try await admin.find("Patient").map { $0.at("meta.versionId") } == ["2"])
        try await admin.expect("DELETE /fhir/StructureDefinition/p", nil, 204)
    }

    private func remove(_ admin: TestPerson) async throws {
        let uninstall = "POST /api/v1/packages/uninstall"
        try await admin.expect(uninstall, "{package:'x'}", 409, "x#1, x#2")
        try await admin.expect(uninstall, "{package:'x#1'}", 409, "required")
        try await admin.expect("POST /api/v1/profiles/unrequire", "{profiles:['q']}", 404)
        try await admin.expect("POST /api/v1/profiles/unrequire", "{profiles:['p']}", 200)
        try await admin.expect("PUT /fhir/Patient/a", Self.bad, 200)
        try await admin.expect(uninstall, "{package:'x#1'}", 200)
        try await admin.expect(uninstall, "{package:'x'}", 200)
        try await admin.expect("GET /fhir/Patient/a/$validate?profile=p", nil, 400)
    }

    private func search(_ network: TestNetwork) async throws {
        let doctor = network[0].administrator
        let admin = try await network[0].enrol(.administrator)
        let package = try archive(
            """
            {resourceType:'SearchParameter',url:'a:twin',name:'T',status:'draft',description:'T',
            code:'twin',base:['Patient'],type:'token',expression:'extension.value.code'}
            """,
            "{resourceType:'CapabilityStatement',url:'a:s',kind:'requirements',rest:[{mode:'server'}]}",
            "{resourceType:'CapabilityStatement',url:'a:c',kind:'requirements',rest:[{mode:'client'}]}"
        )
        try await doctor.expect(
            "POST /fhir/Patient",
            "{resourceType:'Patient',extension:[{url:'a:e',valueCoding:{system:'a:t',code:'y'}}]}",
            201)
        let reply = try await admin.send(
            "POST", "/api/v1/packages", body: package, type: "application/gzip")
        try #require(reply.status == 200, "\(reply.text)")
        #expect(try await network[0].node.profiles.instantiatedStatements() == ["a:s"])
        for token in ["y", "a:t%7Cy"] {
            try await doctor.wait("/fhir/Patient?twin=" + token, for: "valueCoding")
        }
        try await admin.expect("POST /api/v1/packages/uninstall", "{package:'x'}", 200)
        #expect(try await doctor.find("SearchParameter").isEmpty)
    }

    private func store(_ admin: TestPerson) async throws {
        let claim = "{resourceType:'Patient',meta:{profile:['http://x/p']}}"
        try await admin.expect("POST /fhir/Patient", claim, 201)
        try await admin.expect("POST /api/v1/profiles/require", "{declared:true}", 200)
        try await admin.expect("POST /fhir/Patient", claim, 422, "not available")
        try await admin.expect("PUT /fhir/StructureDefinition/p", Self.profile, 201)
        try await admin.expect("POST /fhir/Patient", claim, 422, "Patient.gender")
        let meta = "parameter:[{name:'meta',valueMeta:{profile:['http://x/p']}}]"
        try await admin.expect(
            "POST /fhir/Patient/a/$meta-add", "{resourceType:'Parameters',\(meta)}", 422, "gender")
        try await admin.expect("POST /api/v1/profiles/require", "{profiles:['p']}", 200)
        for (verb, words) in [("add", "200 OK"), ("delete", "Patient.gender")] {
            let batch = """
                {resourceType:'Bundle',type:'batch',entry:[{
                request:{method:'POST',url:'Patient/a/$meta-\(verb)'},
                resource:{resourceType:'Parameters',
                parameter:[{name:'meta',valueMeta:{security:[{system:'a:s',code:'c'}]}}]}}]}
                """
            try await admin.expect("POST /fhir", batch, 200, words)
        }
        try await admin.expect("DELETE /fhir/StructureDefinition/p", nil, 204)
        try await admin.expect("POST /fhir/Patient", Self.good, 422, "is missing")
    }
}

extension TestPerson {
    fileprivate func expect(_ request: String, _ body: String?, _ status: Int, _ words: String...)
        async throws
    {
        let parts = request.split(separator: " ").map(String.init)
        let reply = try await send(
            parts[0], parts[1], body: body.map { Array(expanded($0).utf8) },
            type: parts[0] == "PATCH" ? "application/json-patch+json" : "application/json")
        #expect(reply.status == status, "\(request): \(reply.text)")
        #expect(words.allSatisfy { reply.shows($0) }, "\(request): \(reply.text)")
    }
}
