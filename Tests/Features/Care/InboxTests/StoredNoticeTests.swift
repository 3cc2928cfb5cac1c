import AccessAudit
import AccessPolicy
import Backup
import CLIKit
import Contracts
import FeatureKit
import Foundation
import Identity
import LedgerCore
import NodeSupport
import Proofs
import RecordStore
import Synchronization
import Testing
import Vault

@testable import Inbox
@testable import NodeTestSupport
@testable import Notifications

/// What the feature keeps on disk.
extension SubscriptionTests {
    private static let address = #","telecom":[{"system":"email","value":"ada@home.example"}]"#

    private static func subscribeByMail(_ caller: Caller, to subject: Identifier?, _ test: TestNode)
        throws -> Identifier
    {
        var draft = WireSubscription()
        draft.channel = SubscriptionDocument.mail
        draft.endpoint = "mailto:ada@home.example"
        let request = AccessRequest(caller, purpose: .patrqt, workstation: "test")
        let known = try test.node.subscriptions.add(draft, about: subject, by: request)
        return try required(Identifier(known.kept.id))
    }

    @Test func aDamagedSubscriptionIsReportedUntilItIsRepaired() async throws {
        let folder = try TestFolder()
        var test = try await TestNode(folder.path)
        let ids = try (0..<2).map { _ in try Self.subscribeByMail(test.caller, to: nil, test) }
        try await test.stop()
        let path = "\(test.directory.path)/subscriptions/\(ids[0])"
        let good = try FileSystem.read(path, limitBytes: 1_000)
        try FileSystem.write(good.dropLast() + [~good[good.count - 1]], to: path, mode: 0o600)
        let report = try await DataVerifier(test.directory, features: Installation.current).run()
        #expect(report.findings.filter { $0.severity == .damage }.map(\.place) == [path])

        test = try await TestNode(folder.path)
        let subscriptions = test.node.subscriptions
        let person = test.caller.person
        let error = #expect(throws: NodeError.self) {
            try subscriptions.one("\(ids[0])", of: person)
        }
        #expect(
            error?.code == .damaged && error?.message.contains("subscriptions/\(ids[0])") == true)
        #expect(test.node.services[FeatureStores.self].healthWarnings.count == 1)
        #expect(try subscriptions.one("\(ids[1])", of: person).problem == nil)
        // It may be about the erased patient.
        #expect(throws: NodeError.self) { try subscriptions.erase([.random()]) }

        try FileSystem.write(good, to: path, mode: 0o600)
        #expect(try subscriptions.one("\(ids[0])", of: person).kept.endpoint.hasPrefix("mailto:"))
        #expect(test.node.services[FeatureStores.self].healthWarnings.isEmpty)
        try await test.stop()
    }

    /// The files are as releases 0.4.0 and 0.5.0 wrote them, and pass through a backup.
    @Test func filesOfEarlierReleasesAreTakenOver() async throws {
        let folder = try TestFolder()
        var test = try await TestNode(folder.path + "/node")
        let hospital = try SharingParty(test.node, test.caller)
        let ada = try await Speaking(.patient, at: hospital)
        let ben = try await Speaking(.patient, at: hospital)
        let patient = try await hospital.put("Patient", "41", ada.identifier + Self.address)
        try await hospital.put(
            "Patient", "42", ben.identifier + Self.address.replacing("ada", with: "ben"))
        let height = try test.node.access.newestPlace().height
        var command = WirePeopleCommand()
        command.grantRole.person = ben.person.bytes.field
        command.grantRole.role = Role.guardian.rawValue
        _ = try await hospital.stamp("people", Wire.encode(command))
        let seal = AccessSeal(test.node.identity)
        let id = Identifier.random()
        var kept = WireSubscription()
        kept.id = id.bytes.field
        kept.person = test.caller.person.bytes.field
        kept.channel = SubscriptionDocument.mail
        kept.endpoint = "mailto:cy@home.example"
        kept.purpose = PurposeOfUse.treat.rawValue
        try await test.stop()
        try FileSystem.makeDirectory(test.directory.notices, mode: 0o700)
        for (name, bytes) in [
            "\(id)": try seal.seal(Wire.encode(kept), number: AccessSeal.number(id)),
            "people": Array("\(height) 0".utf8),
            "break-glass": try seal.seal(
                Array("\(patient) \(TestNode.clock() + 60_000)\n".utf8), number: .max),
        ] {
            try FileSystem.write(bytes, to: "\(test.directory.notices)/\(name)", mode: 0o600)
        }
        let copy = folder.path + "/copy"
        let keys = folder.path + "/keys"
        _ = try await BackupWriter(
            of: test.directory, to: copy, keys: keys, features: Installation.current,
            clock: { TestNode.clock() }
        )
        .run(passphrase: "long", cost: .minimum)
        let directory = DataDirectory(folder.path + "/restored")
        _ = try await Restore(from: copy, keys: keys, to: directory, features: Installation.current)
            .run(
                passphrase: "long")

        let mails = Mutex(Set<String>())
        var outside = Line().transport
        outside.notices?.mail = { address in mails.withLock { _ = $0.insert(address) } }
        test = try await TestNode(directory.path, outside: outside)
        try await TwoNodes.eventually("all three are written to") {
            mails.withLock { $0 } == Set(["ada", "ben", "cy"].map { $0 + "@home.example" })
        }
        try await test.stop()
        let left = try FileSystem.names(in: directory.notices)
        #expect(try FileSystem.names(in: directory.path + "/subscriptions") == ["\(id)"])
        #expect(!left.contains("\(id)") && left.allSatisfy { Identifier(hex: $0) != nil })
    }

    /// A copy that the node does not know of gets no receipt; the new keys alone tell of it.
    @Test(arguments: [false, true])
    func anErasedPatientsSubscriptionsDoNotComeBackWithABackup(isAway: Bool) async throws {
        let folder = try TestFolder()
        var test = try await TestNode(folder.path + "/node")
        let hospital = try SharingParty(test.node, test.caller)
        let ada = try await Speaking(.patient, at: hospital)
        let ben = try await Speaking(.patient, at: hospital)
        let patient = try await hospital.put("Patient", "41", ada.identifier)
        let other = try await hospital.put("Patient", "42", ben.identifier)
        let index = test.node.records.index
        _ = try Self.subscribeByMail(try ada.caller, to: nil, test)
        _ = try Self.subscribeByMail(test.caller, to: try index.subject(of: patient), test)
        let others = [
            try Self.subscribeByMail(try ben.caller, to: nil, test),
            try Self.subscribeByMail(test.caller, to: try index.subject(of: other), test),
            try Self.subscribeByMail(test.caller, to: nil, test),
        ]
        let keys = folder.path + "/keys"
        func backUp(to name: String) async throws {
            _ = try await BackupWriter(
                of: test.directory, to: folder.path + name, keys: keys,
                features: Installation.current, clock: { TestNode.clock() }
            ).run(passphrase: "long", cost: .minimum)
        }
        try await backUp(to: "/old")
        let old = folder.path + (isAway ? "/away" : "/old")
        if isAway { try FileManager.default.copyItem(atPath: folder.path + "/old", toPath: old) }
        try await hospital.erase(patient)
        try await backUp(to: "/new")
        try await test.stop()

        let directory = DataDirectory(folder.path + "/restored")
        _ = try await Restore(from: old, keys: keys, to: directory, features: Installation.current)
            .run(
                passphrase: "long")
        test = try await TestNode(directory.path)
        #expect(test.node.subscriptions.ids == others.sorted())
        #expect(
            try FileSystem.names(in: directory.path + "/subscriptions")
                == others.map { "\($0)" }.sorted())
        try await test.stop()
    }
}
