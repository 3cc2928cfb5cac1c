import Foundation
import LocalEtcd
import TestSupport
import Testing

/// `cairn demo --basic --json`, run outside the checkout. `SampleNetworkTests` covers the text
/// output.
@Suite("cairn demo", .serialized)
struct DemoTests {
    /// In CI a missing etcd fails a test instead of skipping it.
    static let runsEtcd = LocalEtcd.isInstalled || ProcessInfo.processInfo.environment["CI"] != nil

    @Test(.soak) func tellsItsStorySurvivesAMemberAndRestarts() async throws {
        let folder = try TempFolder("demo")
        let first = try await RunningDemo(in: folder)
        #expect(first.report.members.map(\.kind) == ["hospital", "clinic"])
        #expect(first.report.members.map(\.name) == ["City Hospital", "Harbour Clinic"])
        try await expectPeopleCanSignIn(first.report)
        try await expectOneRecord(first.report, isSharedWithTheDoctor: true)
        let browser = try await Browser.start(width: 1_600)
        try await expectHomes(first.report, browser)
        try await withdrawConsent(first.report, browser)
        try await browser.quit()
        try await expectOneRecord(first.report, isSharedWithTheDoctor: false)
        let patients = try await patientCounts(first.report)
        #expect(patients.allSatisfy { $0 > 0 } && patients.reduce(0, +) >= 60, "\(patients)")
        let story = try await storyCounts(first.report)

        let hospital = first.report.members[0]
        let clinic = first.report.members[1]
        try #require(kill(clinic.pid, SIGKILL) == 0)
        try await Network.eventually("the demo reports the clinic's death") {
            let errors = first.process.stderr
            return (errors.contains("Harbour Clinic was killed by signal 9"), errors)
        }
        #expect(first.process.isRunning)
        #expect(try await client(hospital.url, hospital.wallet).count("Patient") == patients[0])
        let stopped = try await first.stop()
        #expect(stopped.exit == 0 && stopped.stdout.count { $0 == "\n" } == 1, "\(stopped)")
        #expect(kill(hospital.pid, 0) != 0, "the hospital outlived the demo")

        // As if every step had been interrupted just before it was noted as finished.
        try FileManager.default.removeItem(at: folder.url("demo/hospital/demo-steps"))
        let second = try await RunningDemo(in: folder)
        #expect(try await patientCounts(second.report) == patients)
        #expect(second.report.people.map(\.patient) == first.report.people.map(\.patient))
        try await expectPeopleCanSignIn(second.report)
        #expect(try await storyCounts(second.report) == story)
        try await expectOneRecord(second.report, isSharedWithTheDoctor: false)
        for member in second.report.members { kill(member.pid, SIGKILL) }
        let ended = try await second.process.result(timeoutSeconds: 60)
        #expect(ended.exit == 4 && ended.stderr.contains("members-exited"), "\(ended)")
        withExtendedLifetime(folder) {}
    }

    @Test(.soak, .enabled(if: runsEtcd, "etcd is not installed"))
    func onEtcdItSurvivesTheFounderAndAnEtcdAndRestarts() async throws {
        let folder = try TempFolder("demo")
        let first = try await RunningDemo(in: folder, usingEtcd: true)
        let members = first.report.members
        let etcd = try #require(first.report.etcd)
        try #require(members.map(\.kind) == ["hospital", "clinic", "practice"] && etcd.count == 3)
        try await expectPeopleCanSignIn(first.report)
        try await expectOneRecord(first.report, isSharedWithTheDoctor: true)
        var patients = try await patientCounts(first.report)
        #expect(patients[0] > 0 && patients[1] > 0 && patients[2] == 0, "\(patients)")

        for pid in [members[0].pid, etcd[0].pid] { try #require(kill(pid, SIGKILL) == 0) }
        try await Network.eventually("the demo reports both deaths") {
            let errors = first.process.stderr
            let deaths = ["City Hospital was killed", "etcd 1 has exited"]
            return (deaths.allSatisfy(errors.contains), errors)
        }
        try await expectAFinalWrite(at: members[1])
        patients[1] += 1
        let stopped = try await first.stop()
        #expect(stopped.exit == 0, "\(stopped)")
        #expect((members.map(\.pid) + etcd.map(\.pid)).allSatisfy { kill($0, 0) != 0 })

        // On other ports, and the founder must catch up before it can write.
        let second = try await RunningDemo(in: folder, usingEtcd: true)
        #expect(try await patientCounts(second.report) == patients)
        try await expectAFinalWrite(at: second.report.members[0])

        second.process.signal(SIGKILL)
        for member in second.report.members { kill(member.pid, SIGKILL) }
        try await Network.eventually("etcd dies with the demo") {
            // Without a parent that reaps it, a dead process stays listed, but has no program.
            let left = (second.report.etcd ?? []).filter {
                access("/proc/\($0.pid)/exe", F_OK) == 0
            }
            return (left.isEmpty, "\(left)")
        }
        withExtendedLifetime(folder) {}
    }

    @Test(arguments: [["demo", "--etcd"], ["bench", "consortium"]])
    func aMissingEtcdComesWithHowToInstallIt(_ command: [String]) async throws {
        let result = try await CairnBinary.run(command, environment: ["PATH": "/nonexistent"])
        #expect(result.exit == 4 && result.stderr.contains("install etcd-server"), "\(result)")
    }

    @Test func aTakenPortStopsTheMembersThatStarted() async throws {
        let folder = try TempFolder("demo")
        let port = try SampleNetwork.freePorts()
        let other = try await RunningServer.start(
            folder.path + "/other", listen: "localhost:\(port + 1)")
        let result = try await CairnBinary.run(
            ["demo", "--basic", "--data", folder.path + "/data", "--port", "\(port)"])
        #expect(result.exit == 4 && result.stderr.contains("\(port + 1)"), "\(result)")
        await #expect(throws: (any Error).self) {
            try await HTTPClient(url: "http://localhost:\(port)").get("/livez")
        }
        _ = try await other.stop()
        withExtendedLifetime(folder) {}
    }

    @Test(arguments: ["0", "65534", "many"])
    func anInvalidPortIsWrongUsage(_ port: String) async throws {
        let result = try await CairnBinary.run(["demo"], environment: ["CAIRN_PORT": port])
        #expect(result.exit == 2 && result.stderr.contains("CAIRN_PORT is \(port)"), "\(result)")
    }

    /// Every wallet works at its member, and the patient can read their own Patient resource.
    private func expectPeopleCanSignIn(_ report: RunningDemo.Report) async throws {
        #expect(
            report.people.map(\.role) == [
                "patient", "practitioner", "practitioner", "nurse", "registration-clerk",
                "laboratory-technician", "radiographer", "privacy-officer", "administrator",
            ])
        for person in report.people {
            #expect(report.members.first { $0.name == person.member }?.url == person.url)
            #expect(person.link.hasPrefix(person.url + "/#login="))
            #expect((person.patient != nil) == (person.role == "patient"))
            let client = try await client(person.url, person.wallet)
            guard let patient = person.patient else { continue }
            let answer = try await client.get("/fhir/Patient/\(patient)")
            #expect(answer.status == 200 && answer.text.contains("Castellanos"), "\(answer)")
        }
    }

    /// Repeats one idempotent write while etcd may be electing a leader.
    private func expectAFinalWrite(at member: RunningDemo.Member) async throws {
        let client = try await client(member.url, member.wallet)
        try await Network.eventually("a write at \(member.name) is final") {
            let answer = try await client.send(
                "PUT", "/fhir/Patient/new?wait=final",
                Data(#"{"resourceType":"Patient","id":"new"}"#.utf8))
            return (answer.headers["cairn-final"] == "true", "\(answer)")
        }
    }

    private func patientCounts(_ report: RunningDemo.Report) async throws -> [Int] {
        var counts: [Int] = []
        for member in report.members {
            counts.append(try await client(member.url, member.wallet).count("Patient"))
        }
        return counts
    }

    func client(_ url: String, _ wallet: String) async throws -> HTTPClient {
        let token = try await CairnBinary.run(["token", "--server", url, "--wallet", wallet])
        try #require(token.exit == 0, "\(token)")
        return HTTPClient(
            url: url, token: token.stdout.trimmingCharacters(in: .whitespacesAndNewlines))
    }
}

/// A demo on free ports that has printed its JSON line.
struct RunningDemo {
    struct Member: Decodable {
        let name, kind, url, wallet: String
        let pid: Int32
        let arguments: [String]
    }

    struct Person: Decodable {
        let name, role, member, url, wallet, link: String
        let patient: String?
    }

    struct Etcd: Decodable {
        let pid: Int32
    }

    struct Report: Decodable {
        let members: [Member]
        let people: [Person]
        let etcd: [Etcd]?
    }

    let process: ChildProcess
    let report: Report

    /// Runs in `folder` with a relative `--data`, which the report must turn into absolute paths.
    init(
        in folder: TempFolder, usingEtcd: Bool = false, isBasic: Bool = true, port: Int? = nil,
        program: String? = nil
    ) async throws {
        let port = try port ?? SampleNetwork.freePorts((usingEtcd ? 6 : 3) + (isBasic ? 0 : 4))
        process = try ChildProcess(
            try program ?? CairnBinary.path(),
            ["demo", "--data", "demo", "--port", "\(port)", "--json"]
                + (usingEtcd ? ["--etcd"] : []) + (isBasic ? ["--basic"] : []),
            folder: folder.path)
        try await process.waitForDemo(in: folder.path) { $0.hasSuffix("\n") }
        #expect(!process.stderr.contains("warning"), "\(process.stderr)")
        report = try JSONDecoder().decode(Report.self, from: Data(process.stdout.utf8))
    }

    func stop() async throws -> CommandResult {
        process.signal(SIGTERM)
        return try await process.result(timeoutSeconds: 60)
    }
}
