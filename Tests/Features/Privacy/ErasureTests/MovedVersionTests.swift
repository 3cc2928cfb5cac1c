import Backup
import CairnKit
import Erasure
@testable import NodeTestSupport
import TestSupport
import Testing

@Suite(.features) struct MovedVersionTests {
    @Test func theOutcomeListsVersionsThatAnUpdateLeftBehind() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let hospital = network[0]
            let officer = try await hospital.enrol(.privacyOfficer)
            for id in ["ada", "ben", "cy"] { try await hospital.put("Patient", id) }
            for (id, code, patients) in [
                ("plain", "Asthma", ["ada", "ben"]), ("sensitive", "HIV", ["ada", "ben"]),
                ("back", "Gout", ["ada", "ben", "ada"]), ("never", "Acne", ["cy", "cy"]),
            ] {
                for (version, patient) in patients.enumerated() {
                    try await hospital.put(
                        "Condition", id,
                        #","code":{"text":"\#(code) \#(version)"},"#
                            + #""subject":{"reference":"Patient/\#(patient)"}"#)
                }
            }
            try await hospital.put(
                "Appointment", "joint",
                #","status":"proposed","participant":["#
                    + #"{"actor":{"reference":"Patient/ben"},"status":"accepted"},"#
                    + #"{"actor":{"reference":"Patient/cy"},"status":"accepted"}]"#)
            let joint = try hospital.node.records.row(named: "Appointment/joint", type: nil)
            var certificates: [[UInt8]] = []
            func outcome(ofErasing patient: String) async throws -> String {
                let rows = try await hospital.node.records.erasure.scope(.subject(patient))
                let act = ErasureContractCommand.request(
                    records: rows.map(\.record), ground: "unlawful", reason: "checked")
                let id = try await officer.stamp("erasure", act.bytes)
                try await officer.wait("/erasures/\(id)", for: "Download the certificate")
                certificates.append(try await hospital.node.certificates.certificate(id))
                return try await officer.page("/api/v1/erasures/\(id)/outcome")
            }
            try await hospital.put("Condition", "late", #","subject":{"reference":"Patient/ada"}"#)
            let folder = try TestFolder()
            _ = try await BackupWriter(
                of: hospital.directory, to: folder.path + "/backup", keys: folder.path + "/keys",
                features: Installation.current, clock: { TestNode.clock() }
            ).run(passphrase: "long", cost: .minimum)
            try await hospital.put("Condition", "late", #","subject":{"reference":"Patient/ben"}"#)
            #expect(try await outcome(ofErasing: "ada").contains("versions of 3 moved records"))
            let second = try await outcome(ofErasing: "cy")
            #expect(!second.contains("earlier versions"))
            #expect(second.contains("cairn erase \(joint.record)"))
            try await expectListIsVerified(in: certificates[0], hospital.node.identity.genesis)
            try await expectAdaStaysErased(in: restore(folder))
            try await expectAdaStaysErased(in: restore(folder, toldOnly: [certificates[0]]))
            withExtendedLifetime(folder) {}
        }
    }

    private func expectListIsVerified(in bytes: [UInt8], _ genesis: Genesis) async throws {
        let verifier = ErasureVerifier(
            trust: .genesis(genesis.bytes), contracts: Installation.contracts)
        #expect(try await verifier.verify(bytes).holders.count == 1)
        var certificate = try CertificateFile.read(bytes)
        try #require(certificate.receipts.count == 2)
        certificate.receipts[1].signature = certificate.receipts[0].signature
        let altered = CertificateFile.bytes(certificate)
        await #expect(throws: ErasureRefusal.self) { try await verifier.verify(altered) }
    }

    /// Both the data and the keys are older than her erasure.
    ///
    /// - Parameter files: replace the receipts that the node has written to the backup.
    private func restore(
        _ folder: TestFolder, toldOnly files: [[UInt8]]? = nil
    ) async throws -> DataDirectory {
        let backup = folder.path + "/backup"
        if let files { try tell(ErasedSince(backup), only: files) }
        let directory = DataDirectory("\(folder.path)/restored-\(Identifier.random())")
        _ = try await Restore(
            from: backup, keys: folder.path + "/keys", to: directory, features: Installation.current
        ).run(passphrase: "long")
        return directory
    }

    private func tell(_ erased: ErasedSince, only files: [[UInt8]]) throws {
        FileSystem.removeTree(erased.folder)
        for (number, bytes) in files.enumerated() {
            try FileSystem.writePrivate(bytes, to: "\(erased.folder)/\(number)")
        }
    }

    private func expectAdaStaysErased(in directory: DataDirectory) async throws {
        let restored = try await TestNode(directory.path)
        let records = restored.node.records
        func withheldVersions() async throws -> [UInt32] {
            let found = try #require(try records.index.found(type: "Condition", fhirID: "plain"))
            var withheld = [UInt32]()
            for row in try records.index.history(record: found.row.record) {
                let stored = try await records.open(row, for: .rule)
                guard try records.showsErasedPatient(stored, of: found) else { continue }
                withheld.append(row.version)
            }
            return withheld
        }
        #expect(try await withheldVersions() == [1])
        // This one was moved after the backup.
        #expect(try records.index.found(type: "Condition", fhirID: "late") == nil)
        let late =
            #"{"resourceType":"Condition","id":"late","subject":{"reference":"Patient/ben"}}"#
        let entered = try await records.update(
            type: "Condition", id: "late", body: Array(late.utf8), restored.request())
        #expect(entered.effect == .created)
        // Her id is free again, for somebody who inherits nothing of hers.
        let body = Array(#"{"resourceType":"Patient","id":"ada"}"#.utf8)
        let made = try await records.update(
            type: "Patient", id: "ada", body: body, restored.request())
        #expect(made.effect == .created)
        #expect(try await withheldVersions() == [1])
        try await restored.stop()
    }
}
