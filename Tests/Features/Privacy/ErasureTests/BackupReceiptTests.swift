import Backup
import CairnKit
import FoundationEssentials
import Testing

@testable import Erasure
@testable import NodeSupport
@testable import NodeTestSupport

/// The receipts that keep a periodic backup from bringing back what was erased after it.
@Suite(.features) struct BackupReceiptTests {
    private let folder: TestFolder

    private var target: String { folder.path + "/backup" }

    init() throws { folder = try TestFolder() }

    private func backUp(_ member: TestMember) async throws {
        _ = try await BackupWriter(
            of: member.directory, to: target, keys: folder.path + "/keys",
            features: Installation.current, clock: { TestNode.clock() }
        ).run(passphrase: "long", cost: .minimum)
    }

    private func restore() async throws -> DataDirectory {
        let directory = DataDirectory("\(folder.path)/restored-\(Identifier.random())")
        _ = try await Restore(
            from: target, keys: folder.path + "/keys", to: directory, features: Installation.current
        ).run(passphrase: "long")
        return directory
    }

    private func expectRefusal() async {
        let error = await #expect(throws: NodeError.self) { try await restore() }
        #expect(error?.message.contains("cannot verify the erasure receipt") == true)
    }

    @Test func anotherNodesReceiptCountsOnlyIfItIsAuthentic() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let hospital = network[0]
            try await hospital.put("Patient", "ada")
            let row = try hospital.node.records.row(named: "Patient/ada", type: nil)
            try await backUp(hospital)
            let own = hospital.node.identity
            var version = WireErasedVersion()
            version.record = row.record.bytes.field
            version.version = row.version
            version.locator = row.locator.bytes.field
            let node = Identifier.random()
            var receipt = WireErasureReceipt()
            receipt.erasure = Digest.sha256([1]).bytes.field
            receipt.member = own.member.bytes.field
            receipt.node = node.bytes.field
            receipt.versions = [version]
            func sign(with keys: NodeKeys) throws {
                let key = SigningKey.ed25519(keys.firstStamp)
                let bytes = Wire.encode(try WireSignedReceipt(receipt, signingWith: key))
                try FileSystem.writePrivate(bytes, to: ErasedSince(target).folder + "/receipt")
            }
            func addSigner(with keys: NodeKeys) throws {
                let identity = NodeIdentity(
                    genesis: own.genesis, node: node, member: own.member, keys: keys,
                    authority: own.authority, membership: nil)
                try ReceiptSigners(target, identity).add()
            }

            let stranger = try NodeKeys.generate()
            try sign(with: stranger)
            await expectRefusal()
            try addSigner(with: stranger)
            await expectRefusal()
            // A node that the backup's ledger does not know, and whose storage key is newer.
            var successor = try own.keys.forAnotherNode()
            let isRenewed = try successor.renew(.storage, nowMs: 1)
            #expect(isRenewed)
            try addSigner(with: successor)
            await expectRefusal()
            try sign(with: successor)
            let restored = try await restore()
            #expect(try ReceiptFolder(path: restored.erasures).readRestored() == [row.locator])
        }
    }

    /// Ada has a record at the time of the backup, which is moved to Ben before her erasure.
    @Test(arguments: [false, true])
    func anErasureIsNotCompleteWhileABackupIsAway(comesBack: Bool) async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let hospital = network[0]
            let officer = try await hospital.enrol(.privacyOfficer)
            for id in ["ada", "ben"] { try await hospital.put("Patient", id) }
            try await hospital.put("Condition", "late", #","subject":{"reference":"Patient/ada"}"#)
            try await backUp(hospital)
            try await hospital.put("Condition", "late", #","subject":{"reference":"Patient/ben"}"#)
            let places = BackupPlaces(hospital.directory)
            let path = try #require(try places.paths.first)
            try FileManager.default.moveItem(atPath: target, toPath: target + "-away")

            let records = hospital.node.records
            let rows = try await records.erasure.scope(.subject("ada"))
            let act = ErasureContractCommand.request(
                records: rows.map(\.record), ground: "unlawful", reason: "checked")
            let id = try await officer.stamp("erasure", act.bytes)
            try await network.eventually("it names the backup") {
                hospital.node.eraser.problem?.contains(path) == true
            }
            #expect(try records.state.erasure(id)?.standing == .approved)
            #expect(try records.vault.remains(of: rows.map(\.locator)) == [])

            if comesBack {
                try FileManager.default.moveItem(atPath: target + "-away", toPath: target)
            } else {
                try places.forget(path)
            }
            try await network.eventually("it is complete") {
                try records.state.erasure(id)?.standing == .done
            }
            guard comesBack else { return }
            let restored = try await TestNode(try await restore().path)
            let index = restored.node.records.index
            #expect(try index.found(type: "Condition", fhirID: "late") == nil)
            #expect(try index.found(type: "Patient", fhirID: "ada") == nil)
            #expect(try index.found(type: "Patient", fhirID: "ben") != nil)
            try await restored.stop()
        }
    }
}
