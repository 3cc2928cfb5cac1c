import Foundation
import TestSupport
import Testing

/// A node on a disk that fills up: a file system in memory, which many containers forbid.
@Suite("Disk full", .serialized, .enabled(if: SmallDisk.isPossible, "tmpfs cannot be mounted"))
struct DiskFullTests {
    /// Below its reserve the node refuses writes and says what to do; reads go on; when there is
    /// space again, so do writes, without a restart.
    @Test func writesAreRefusedAndReadsGoOn() async throws {
        let disk = try await SmallDisk(mebibytes: 120)
        try disk.fill("ballast", leavingMebibytes: 64)
        let data = disk.path + "/data"
        let server = try await RunningServer.start(data)
        let client = try await server.client()
        let writer = Writer("full", seed: 31)
        try await writer.write(client, limit: 20)
        let refused = try await untilRefused(client)
        #expect(refused.status == 507, "\(refused)")
        let issue = try #require(refused.issue)
        #expect(issue.text.contains("full") || issue.text.contains("space"), "\(issue)")
        #expect(issue.text.contains("free space"), "it says what to do: \(issue)")

        // What the refused upload held is free again; from here on even a small write is too much.
        try disk.fill("more ballast", leavingMebibytes: 24)
        try await Task.sleep(for: .milliseconds(200))
        let small = try await client.send("POST", "/fhir/Patient", Data(SmallDisk.patient.utf8))
        #expect(small.status == 507 && small.issue != nil, "\(small)")
        let bundle = try await client.send("POST", "/fhir", Data(SmallDisk.transaction.utf8))
        #expect(bundle.status == 507 && bundle.issue != nil, "\(bundle)")
        #expect(try await writer.acknowledged.problems(client) == [])
        #expect(try await client.count("Observation") > 0)
        #expect(try await client.count("Patient?name=Refused") == 0, "nothing refused is there")
        let load = try await server.run(["search", "Patient"])
        #expect(load.exit == 0, "\(load)")

        try disk.remove("ballast")
        try disk.remove("more ballast")
        try await Task.sleep(for: .milliseconds(200))
        try await writer.write(client, limit: 20)
        #expect(try await writer.acknowledged.problems(client) == [])
        try await endsWell(server, writer)
    }

    /// The last byte is taken by somebody else while writes are under way.
    @Test(.soak) func nothingIsCorruptWhenNoByteIsLeft() async throws {
        for await item in Soak.cases(usual: 1, long: 1_000, seconds: 80) {
            let disk = try await SmallDisk(mebibytes: 120)
            let server = try await RunningServer.start(disk.path + "/data")
            do {
                try await writeUntilNoByteIsLeft(disk, server, item)
            } catch {
                Issue.record("\(item) \(error) \(server.stderr.suffix(2_000))")
            }
        }
    }

    private func writeUntilNoByteIsLeft(
        _ disk: SmallDisk, _ server: RunningServer, _ item: SeededCase
    ) async throws {
        var random = item.random
        let note = Comment(rawValue: "\(item)")
        let client = try await server.client()
        let writers = (0..<4).map { Writer("tight-\($0)", seed: 32) }
        let delay = Int.random(in: 50...600, using: &random)
        try await withThrowingTaskGroup(of: Void.self) { group in
            for writer in writers {
                group.addTask { try await writer.untilFull(client) }
            }
            try await Task.sleep(for: .milliseconds(delay))
            try disk.fill("filler", leavingMebibytes: 0)
            try await group.waitForAll()
        }
        #expect(server.isRunning, "\(note) \(server.stderr.suffix(2_000))")
        for writer in writers {
            #expect(try await writer.acknowledged.problems(client) == [], note)
        }
        try disk.remove("filler")
        try await Task.sleep(for: .milliseconds(200))
        for writer in writers {
            try await writer.repeatUnanswered(client)
            try await writer.write(client, limit: 5)
            #expect(try await writer.duplicates(client) == [], note)
            #expect(try await writer.acknowledged.problems(client) == [], note)
        }
        try await endsWell(server, writers[0])
    }

    /// The index has its own disk, which fills up. A write is on the ledger, is reported as not yet
    /// readable, and becomes readable once there is space.
    @Test(.soak) func indexingResumesWhenItsFullDiskHasSpace() async throws {
        let folder = try TempFolder("full-index")
        let data = folder.path + "/data"
        #expect(try await RunningServer.start(data).stop().exit == 0)
        let disk = try await SmallDisk(mebibytes: 2, at: data + "/index")
        let server = try await RunningServer.start(data)
        let client = try await server.client()
        let writer = Writer("index", seed: 34)
        do {
            try await writer.write(client, limit: 5_000)
            Issue.record("the index did not fill up")
        } catch let refused as Writer.Refused {
            #expect(refused.description.contains(": 507 "), "\(refused)")
        }
        #expect(server.isRunning, "\(server.stderr.suffix(2_000))")
        try await disk.resize(mebibytes: 64)
        try await writer.repeatUnanswered(client)
        try await writer.write(client, limit: 5)
        #expect(try await writer.duplicates(client) == [])
        #expect(try await writer.acknowledged.problems(client) == [])
        try await endsWell(server, writer)
    }

    @Test func aRestartOnAFullDiskNamesTheCause() async throws {
        let disk = try await SmallDisk(mebibytes: 120)
        let data = disk.path + "/data"
        let writer = Writer("restart", seed: 35)
        let server = try await RunningServer.start(data)
        try await writer.write(server.client(), limit: 5)
        try await server.kill()
        try disk.fill("filler", leavingMebibytes: 0)
        let result = try await RunningServer.spawn(data).result(timeoutSeconds: 60)
        #expect(
            result.exit == 1 && result.stderr.lowercased().contains("no space left"), "\(result)")
        try disk.remove("filler")
        try await endsWell(RunningServer.start(data), writer)
    }

    /// A start without space fails in words, and succeeds later.
    @Test(.soak) func foundingOnAFullDiskIsToldAndCanBeRepeated() async throws {
        let disk = try await SmallDisk(mebibytes: 40)
        try disk.fill("filler", leavingMebibytes: 0)
        let data = disk.path + "/data"
        let first = try await CairnBinary.run(
            ["serve", "--data", data, "--listen", "127.0.0.1:0"], timeoutSeconds: 20)
        #expect([1, 2, 4].contains(first.exit), "\(first)")
        #expect(first.stderr.contains("error:") && first.stderr.contains("hint:"), "\(first)")
        try disk.remove("filler")
        let server = try await RunningServer.start(data, arguments: try disk.smallReserve())
        try await endsWell(server, Writer("later", seed: 33))
    }

    /// Their audit events wait in a second journal with reserved space, and none is lost.
    @Test func onlyBreakGlassReadsSucceedWhenTheAccessLogIsFull() async throws {
        // Too small for the space that other receipts have of their own.
        let disk = try await SmallDisk(mebibytes: 60)
        let server = try await RunningServer.start(
            disk.path + "/data", arguments: try disk.smallReserve())
        let client = try await server.client()
        func patient(_ number: String) async throws -> String {
            let body = #"{"resourceType":"Patient","identifier":[{"value":"\#(number)"}]}"#
            let made = try await client.send("POST", "/fhir/Patient", Data(body.utf8))
            return "/fhir/Patient/\(try #require(made.object["id"] as? String, "\(made)"))"
        }
        let wanted = try await patient("4711")
        let stranger = try await patient("4712")
        /// Takes what is free again, too: the node's stores let go of files.
        var fillers = 0
        func fill() throws {
            fillers += 1
            try disk.fill("filler-\(fillers)", leavingMebibytes: 0)
        }
        try await Network.eventually("nobody reads") {
            try fill()
            let read = try await client.get(stranger)
            return (read.status == 507, "\(read)")
        }
        let opened = try await server.run([
            "emergency", "4711", "--name", "Ada", "--reason", "unconscious",
        ])
        #expect(opened.exit == 0 && "/fhir/\(opened.stdout)" == wanted + "\n", "\(opened)")
        let waiting = server.data + "/emergency/reads"
        try await Network.eventually("who broke the glass reads, and the receipt waits") {
            try fill()
            let read = try await client.get(wanted)
            #expect(read.status == 200, "\(read)")
            return (FileManager.default.fileExists(atPath: waiting), "\(read)")
        }
        try fill()
        // Their receipts are small: some find a place in the last block that the journal has.
        let search = "/fhir/AllergyIntolerance?patient=" + wanted.dropFirst("/fhir/Patient/".count)
        for _ in 0..<40 {
            let none = try await client.get(search)
            try #require(none.status == 200, "they also learn that there are none: \(none)")
        }
        #expect(try await client.get(stranger).status == 507, "what they freed is theirs")

        for number in 1...fillers { try disk.remove("filler-\(number)") }
        try await Network.eventually("the receipts are where the others are") {
            (!FileManager.default.fileExists(atPath: waiting), server.stderr)
        }
        #expect(try await client.get(stranger).status == 200)
        let stopped = try await server.stop()
        #expect(stopped.exit == 0, "\(stopped)")
        let verified = try await CairnBinary.run(["verify", "--data", server.data])
        #expect(verified.exit == 0, "\(verified)")
    }

    private func untilRefused(_ client: HTTPClient) async throws -> HTTPAnswer {
        var corpus = Corpus(seed: 31)
        for _ in 0..<200 {
            let answer = try await client.send(
                "POST", "/fhir/Binary", corpus.bytes(1 << 20), type: "application/octet-stream")
            if answer.status != 201 { return answer }
        }
        throw Writer.Refused(description: "the disk did not fill up")
    }

    private func endsWell(_ server: RunningServer, _ writer: Writer) async throws {
        let stopped = try await server.stop()
        #expect(stopped.exit == 0, "\(stopped)")
        let verified = try await CairnBinary.run(["verify", "--data", server.data])
        #expect(verified.exit == 0, "\(verified)")
        let next = try await RunningServer.start(server.data)
        #expect(try await writer.acknowledged.problems(try await next.client()) == [])
        #expect(try await next.stop().exit == 0)
    }
}

extension Writer {
    /// Writes until the server has no space left; anything else that it refuses is a failure.
    fileprivate func untilFull(_ client: HTTPClient) async throws {
        do {
            try await write(client)
        } catch let refused as Refused where refused.description.contains(": 507 ") {
            return
        }
    }
}

/// A file system in memory, unmounted when nobody holds it any more.
final class SmallDisk: Sendable {
    static var isPossible: Bool { Mounting.isPermitted }

    static let patient = #"{"resourceType":"Patient","name":[{"family":"Refused"}]}"#
    static let transaction = """
        {"resourceType":"Bundle","type":"transaction","entry":[{"resource":\(patient),
        "request":{"method":"POST","url":"Patient"}}]}
        """

    /// Where it has no other place.
    private let folder: TempFolder?
    let path: String

    /// - Parameter place: an existing folder; what is in it is out of sight.
    init(mebibytes: Int, at place: String? = nil) async throws {
        folder = place == nil ? try TempFolder("disk") : nil
        path = place ?? folder?.path ?? ""
        try await mount(["-t", "tmpfs", "-o", "size=\(mebibytes)m", "cairn", path])
    }

    deinit { umount2(path, Int32(MNT_DETACH)) }

    /// Gives it another size; what it has stays.
    func resize(mebibytes: Int) async throws {
        try await mount(["-o", "remount,size=\(mebibytes)m", path])
    }

    private func mount(_ arguments: [String]) async throws {
        let mount = try ChildProcess("/usr/bin/mount", arguments)
        let result = try await mount.result(timeoutSeconds: 10)
        guard result.exit == 0 else { throw Writer.Refused(description: "mount: \(result)") }
    }

    private func freeBytes() throws -> Int {
        let attributes = try FileManager.default.attributesOfFileSystem(forPath: path)
        return (attributes[.systemFreeSize] as? NSNumber)?.intValue ?? 0
    }

    /// Writes a file until only so much is left; to the last byte, if that is nothing.
    func fill(_ name: String, leavingMebibytes left: Int) throws {
        let file = url(name)
        try Data().write(to: file)
        let handle = try FileHandle(forWritingTo: file)
        defer { try? handle.close() }
        let block = Data(count: 64 << 10)
        while try freeBytes() > left << 20 {
            do {
                try handle.write(contentsOf: block)
            } catch {
                return
            }
        }
    }

    /// Empties the file first: it would keep its space while another test's child has it open.
    func remove(_ name: String) throws {
        truncate(url(name).path, 0)
        try FileManager.default.removeItem(at: url(name))
    }

    private func url(_ name: String) -> URL { URL(filePath: path).appending(path: name) }

    /// Options for a disk that is smaller than the usual reserve.
    func smallReserve() throws -> [String] {
        let config = url("config.json")
        try Data(#"{"reserveMiB":4}"#.utf8).write(to: config)
        return ["--config", config.path]
    }
}
