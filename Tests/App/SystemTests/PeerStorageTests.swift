import Foundation
import NodeSupport
import TestSupport
import Testing

/// Three members: the hospital's fragments lie in folders, in buckets, and at the two others.
@Suite("Fragments at other members", .serialized)
struct PeerStorageTests {
    /// The hospital, whose nodes elsewhere keep fragments.
    private struct Hosts {
        let network: Network
        let clinic: (member: String, port: Int)
        let laboratory: (member: String, port: Int, data: String, server: RunningServer)

        private static func hosting(_ port: Int) -> [String] {
            ["--peer-listen", "127.0.0.1:\(port)", "--host-fragments", "64MiB"]
        }

        /// The id of the member whose data lie there.
        private static func member(_ data: String) throws -> String {
            "\(try NodeIdentity.open(DataDirectory(data)).member)"
        }

        static func start() async throws -> Hosts {
            let network = try await Network.pair()
            let data = network.folder.path + "/laboratory"
            let ports = [try Network.freePort(), try Network.freePort()]
            let joining = try network.join(
                try await network.invite(), data: data, name: "Laboratory",
                arguments: hosting(ports[1]) + ["--jurisdiction", "FR"])
            try await network.admit()
            let server = try await RunningServer.ready(joining, data: data)
            _ = try await network.second().stop()
            try await network.startClinic(arguments: hosting(ports[0]))
            return Hosts(
                network: network, clinic: (try member(network.clinicData), ports[0]),
                laboratory: (try member(data), ports[1], data, server))
        }

        /// The hospital's providers, the buckets as folders where there is no service.
        func providers(_ start: String, laboratoryIn jurisdiction: String) throws -> String {
            let clouds = try (1...2).map { number in
                guard S3Service.isThere else {
                    return """
                        {"name": "cloud\(number)", "directory": "providers/cloud\(number)",
                         "jurisdiction": "DE"}
                        """
                }
                return """
                    {"name": "cloud\(number)", "bucket": "\(S3Service.bucket)",
                     "endpoint": "http://localhost:\(try S3Service.shared.get().port)",
                     "region": "us-east-1", "prefix": "\(start)-\(number)",
                     "credentials": "../account", "jurisdiction": "DE"}
                    """
            }
            let disks = (1...2).map {
                """
                {"name": "disk\($0)", "directory": "providers/disk\($0)", "jurisdiction": "DE"}
                """
            }
            let peers = [
                ("clinic", clinic.port, clinic.member, "DE"),
                ("laboratory", laboratory.port, laboratory.member, jurisdiction),
            ].map { name, port, member, jurisdiction in
                """
                {"name": "\(name)", "peer": "https://127.0.0.1:\(port)", "member": "\(member)",
                 "jurisdiction": "\(jurisdiction)"}
                """
            }
            return #"{"residency": ["DE", "FR"], "tokenIndex": "laboratory", "providers": ["#
                + (disks + clouds + peers).joined(separator: ", ") + "]}"
        }

        func write(_ providers: String) throws {
            try Data(providers.utf8).write(
                to: URL(filePath: network.hospitalData + "/providers.json"))
        }
    }

    /// All that lies in a member's folder for others.
    private func hosted(_ data: String) throws -> [Data] {
        let root = data + "/hosted"
        return try FileManager.default.subpathsOfDirectory(atPath: root).compactMap { name in
            var isFolder: ObjCBool = false
            _ = FileManager.default.fileExists(atPath: "\(root)/\(name)", isDirectory: &isFolder)
            // Some are being written.
            return isFolder.boolValue
                ? nil : try? Data(contentsOf: URL(filePath: "\(root)/\(name)"))
        }
    }

    /// One peer hangs and the other gives wrong bytes, over the connections that nodes have: reads
    /// go on, and who lies is named.
    private func expectReads(of ids: [String], whileBothMisbehave hosts: Hosts) async throws {
        let root = hosts.laboratory.data + "/hosted"
        let good = try FileManager.default.subpathsOfDirectory(atPath: root)
            .filter { $0.contains("/fragments/") }.map { "\(root)/\($0)" }
            .compactMap { path in
                FileManager.default.contents(atPath: path).map { (URL(filePath: path), $0) }
            }
        #expect(good.count >= ids.count)
        for (file, bytes) in good {
            var bad = bytes
            bad[bad.count - 1] ^= 1
            try bad.write(to: file)
        }
        let clinic = try hosts.network.second()
        clinic.signal(SIGSTOP)
        let client = try await hosts.network.hospital.client()
        for id in ids {
            #expect(try await client.get("/fhir/Patient/\(id)").text.contains("Faraway"))
        }
        // Where folders stand in for clouds, there are enough of them, and they are asked first.
        if S3Service.isThere {
            let metric = #"cairn_provider_wrong_fragments{provider="laboratory"} "#
            let figures = try await client.get("/metrics").text
            #expect(figures.contains(metric) && !figures.contains(metric + "0"), "\(figures)")
        }
        for (file, bytes) in good { try bytes.write(to: file) }
        clinic.signal(SIGCONT)
    }

    /// The laboratory holds a token index, which was handed over when the hospital's node started:
    /// it finds the patient beside that node, and when that is stopped and its index is gone.
    private func expectFinding(_ number: String, in network: Network) async throws {
        let find = ["find", number, "--data", network.hospitalData]
        try await Network.eventually("the patient is found") {
            let found = try await CairnBinary.run(find)
            return (found.exit == 0, "\(found)")
        }
        _ = try await network.hospital.stop()
        try FileManager.default.removeItem(atPath: network.hospitalData + "/index")
        let found = try await CairnBinary.run(find)
        #expect(found.exit == 0 && found.stderr.contains("as of "), "\(found)")
        #expect(found.stdout.components(separatedBy: "Faraway").count == 2, "\(found)")
        #expect(found.stdout.contains(#""value": "\#(number)""#), "\(found)")
        let nobody = try await CairnBinary.run(["find", "0", "--data", network.hospitalData])
        #expect(nobody.exit == 3, "\(nobody)")
    }

    @Test func recordsLieAtOtherMembersToo() async throws {
        let hosts = try await Hosts.start()
        let network = hosts.network
        _ = try await network.hospital.stop()
        let account = network.folder.url("account").path
        let isThere = FileManager.default.createFile(
            atPath: account, contents: Data(S3Service.credentials.utf8),
            attributes: [.posixPermissions: 0o600])
        #expect(isThere)
        let start = "peers-\(UUID().uuidString)"

        // The ledger says that the laboratory is in France.
        try hosts.write(try hosts.providers(start, laboratoryIn: "DE"))
        let refused = try await RunningServer.spawn(network.hospitalData).result(timeoutSeconds: 30)
        #expect(refused.exit == 2, "\(refused)")
        #expect(refused.stderr.contains("laboratory has the jurisdiction DE"), "\(refused)")
        try hosts.write(try hosts.providers(start, laboratoryIn: "FR"))
        try await network.startHospital()

        let ids = (1...10).map { "p\($0)" }
        let client = try await network.hospital.client()
        for id in ids {
            let number = #","identifier":[{"value":"number-\#(id)"}]"#
            let body = Data(Sample.patient(family: "Faraway", id: id, more: number).utf8)
            #expect(try await client.send("PUT", "/fhir/Patient/\(id)", body).status == 201)
        }
        for data in [network.clinicData, hosts.laboratory.data] {
            // A write does not wait for its last fragment.
            try await Network.eventually("all fragments are there") {
                let count = try hosted(data).count
                return (count >= ids.count, "\(count)")
            }
            #expect(try hosted(data).allSatisfy { $0.range(of: Data("Faraway".utf8)) == nil })
        }
        let metrics = try await network.second().client().get("/metrics").text
        #expect(metrics.contains("cairn_hosted_bytes{member="), "\(metrics)")
        #expect(try await network.hospital.stop().exit == 0)
        let whole = try await CairnBinary.run(["verify", "--data", network.hospitalData])
        #expect(whole.exit == 0, "\(whole)")

        let cache = network.hospitalData + "/cache"
        try FileManager.default.removeItem(atPath: cache)
        try await network.startHospital()
        try await expectReads(of: ids, whileBothMisbehave: hosts)

        // One peer dies, one disk is lost, and no local copy is left.
        try await network.second().kill()
        for folder in [cache, network.hospitalData + "/providers/disk1"] {
            try FileManager.default.removeItem(atPath: folder)
        }
        let again = try await network.hospital.client()
        for id in ids {
            #expect(try await again.get("/fhir/Patient/\(id)").text.contains("Faraway"))
        }
        try await expectFinding("number-p7", in: network)
        _ = try await hosts.laboratory.server.stop()
    }
}
