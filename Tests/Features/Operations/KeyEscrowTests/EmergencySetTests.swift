@testable import Backup
@testable import BreakGlass
@testable import FeatureKit
import Foundation
import Identity
@testable import KeyEscrow
import LedgerCore
import LedgerRuntime
@testable import NodeSupport
@testable import NodeTestSupport
@testable import RecordStore
@testable import Sharing
import Testing
@testable import Vault

/// Emergency sets that three members hold for a fourth, for use while its node is down.
@Suite("Emergency sets", .features, .timeLimit(.minutes(5)))
struct EmergencySetTests {
    private static func patient(_ number: String, at stage: EscrowStage) async throws -> String {
        let body = #"{"resourceType":"Patient","identifier":[{"value":"\#(number)"}]}"#
        let made = try await stage.owner.records.create(
            type: "Patient", body: Array(body.utf8), stage.request())
        return try required(made.row).fhirID
    }

    /// When the sets were made that the holders have of somebody; 0 for each that has none.
    private static func made(_ number: String, _ stage: EscrowStage) throws -> [UInt64] {
        var wanted = WireWantedPatient()
        wanted.value = number
        return try (0..<3).map {
            try stage.holder($0).escrowHoldings.set(of: wanted, at: stage.owner.identity.member)?
                .holding.deposit.createdMs ?? 0
        }
    }

    @Test func emergencySetsTrackUpdatesAndErasures() async throws {
        let stage = try await EscrowStage()
        let kept = try await Self.patient("4711", at: stage)
        let erased = try await Self.patient("4712", at: stage)
        let now = TestNode.clock()
        _ = try stage.files.plan(EscrowStage.urls, threshold: 2, emergencySets: true, nowMs: now)
        try await TwoNodes.eventually("all have both") {
            try !(Self.made("4711", stage) + Self.made("4712", stage)).contains(0)
        }

        let before = try Self.made("4711", stage)
        func allergy(of patient: String, _ id: String = "") -> [UInt8] {
            let body =
                #"{"resourceType":"AllergyIntolerance"\#(id),"#
                + #""patient":{"reference":"Patient/\#(patient)"}}"#
            return Array(body.utf8)
        }
        let written = try await stage.owner.records.create(
            type: "AllergyIntolerance", body: allergy(of: kept), stage.request())
        try await TwoNodes.eventually("what changed goes out") {
            try zip(before, Self.made("4711", stage)).allSatisfy { $0 < $1 }
        }
        // It was filed with the wrong one: nobody may take it for theirs.
        let filed = try Self.made("4711", stage)
        let id = try required(written.row).fhirID
        _ = try await stage.owner.records.update(
            type: "AllergyIntolerance", id: id, body: allergy(of: erased, #","id":"\#(id)""#),
            stage.request())
        try await TwoNodes.eventually("it goes from there") {
            try zip(filed, Self.made("4711", stage)).allSatisfy { $0 < $1 }
        }

        // Who is away, or has no space, gets it later, and until then nobody else gets it again.
        for (number, lacks) in [("4713", stage.goesAway), ("4714", stage.hasNoSpace)] {
            lacks(2)
            _ = try await Self.patient(number, at: stage)
            try await TwoNodes.eventually("two have it") {
                try !Self.made(number, stage).prefix(2).contains(0)
            }
            let made = try Self.made(number, stage)
            try await Task.sleep(for: .seconds(2))
            #expect(try made[2] == 0 && Self.made(number, stage) == made)
            lacks(nil)
            try await TwoNodes.eventually("all have it") {
                try !Self.made(number, stage).contains(0)
            }
        }

        try await oneOfTwoWithOneNumberGoes(erased, stage)
        try nobodyFillsADiskWithNames(stage)
        try await partsGoWhereTheGlassWasBroken(stage)
        _ = try stage.files.plan(EscrowStage.urls, threshold: 2, nowMs: TestNode.clock())
        try await TwoNodes.eventually("nobody has any, once they are not wanted") {
            try stage.files.sets() == nil
        }
        for index in 0..<3 {
            let sets = stage.holder(index).configuration.directory.heldSets
            #expect(try FileSystem.names(in: sets).isEmpty)
        }
        try await stage.stopOwner()
        try await stage.stop()
    }

    /// Of prescriptions, consents and documents there are many others.
    @Test func aSetHasCurrentMedicationAndAdvanceDirectives() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        let patient = try await hospital.create("Patient")
        let named = #"{"reference":"Patient/\#(patient)"}"#
        func document(_ code: String) async throws -> Identifier {
            try await hospital.create(
                "DocumentReference",
                #","status":"current","subject":\#(named),"#
                    + #""content":[{"attachment":{"title":"x"}}],"#
                    + #""type":{"coding":[{"system":"http://loinc.org","code":"\#(code)"}]}"#)
        }
        func consent(_ scope: String) async throws -> Identifier {
            try await hospital.create(
                "Consent",
                #","status":"active","patient":\#(named),"category":[{"text":"x"}],"#
                    + #""scope":{"coding":[{"code":"\#(scope)"}]}"#)
        }
        func medicine(_ type: String, _ status: String) async throws -> Identifier {
            let intent = type == "MedicationRequest" ? #","intent":"order""# : ""
            return try await hospital.create(
                type,
                #","status":"\#(status)","subject":\#(named)\#(intent),"#
                    + #""medicationCodeableConcept":{"text":"Warfarin"}"#)
        }
        _ = try await consent("treatment")
        _ = try await document("34133-9")
        _ = try await medicine("MedicationRequest", "completed")
        let wanted = try await [
            patient, consent("adr"), document("42348-3"), medicine("MedicationRequest", "active"),
            medicine("MedicationStatement", "active"), medicine("MedicationRequest", "on-hold"),
        ]
        let name = try required(hospital.records.index.subject(of: patient))
        let made = try await hospital.node.sharing.sender.emergencySet(of: name)
        let records = try required(made).set.batch.versions.compactMap { Identifier($0.record) }
        #expect(records == wanted)

        // The diagnoses of many visits do not displace an old one.
        let problem = #","subject":\#(named),"code":{"text":"Diabetes"}"#
        for _ in 0..<66 { _ = try await hospital.create("Condition", problem) }
        let longer = try await hospital.node.sharing.sender.emergencySet(of: name)
        #expect(try required(longer).set.batch.versions.count == wanted.count + 66)
        try await test.stop()
    }

    /// Neither other patients nor the rest of the same one wait for what is damaged.
    @Test func lostRecordsDoNotBlockEmergencySets() async throws {
        let stage = try await EscrowStage()
        let records = stage.owner.records
        let keystore = stage.owner.vault.keystore
        var patients: [(subject: Identifier, number: String, row: VersionRow)] = []
        for number in ["4711", "4712", "4713"] {
            let id = try await Self.patient(number, at: stage)
            let row = try required(records.index.current(type: "Patient", fhirID: id))
            let subject = try required(records.index.subject(of: row.record))
            patients.append((subject, number, row))
        }
        // In this order their sets are made.
        patients.sort { $0.subject < $1.subject }
        let allergy =
            #"{"resourceType":"AllergyIntolerance","#
            + #""patient":{"reference":"Patient/\#(patients[1].row.fhirID)"}}"#
        let written = try await records.create(
            type: "AllergyIntolerance", body: Array(allergy.utf8), stage.request())
        for row in [patients[0].row, try required(written.row)] {
            try keystore.destroy([row.locator], noting: nil) { _ in }
        }
        let now = TestNode.clock()
        _ = try stage.files.plan(EscrowStage.urls, threshold: 2, emergencySets: true, nowMs: now)
        for patient in patients.dropFirst() {
            try await TwoNodes.eventually("the others have theirs") {
                try !Self.made(patient.number, stage).contains(0)
            }
        }
        #expect(try Self.made(patients[0].number, stage) == [0, 0, 0])
        // An older one would still have what was erased.
        let (subject, number, row) = patients[1]
        try keystore.destroy([row.locator], noting: nil) { _ in }
        try stage.files.owe([subject], for: .zero)
        try await TwoNodes.eventually("it is taken back") {
            try Self.made(number, stage) == [0, 0, 0] && stage.files.owed().isEmpty
        }
        try await stage.stopOwner()
        try await stage.stop()
    }

    /// While one set is outstanding, all sets would be rebuilt repeatedly.
    @Test func lostPatientRecordDoesNotStallTheRound() async throws {
        let stage = try await EscrowStage()
        // Disks without anything would count as away.
        _ = try await Self.patient("4712", at: stage)
        let id = try await Self.patient("4711", at: stage)
        let row = try required(stage.owner.records.index.current(type: "Patient", fhirID: id))
        try await stage.owner.vault.lose(row.locator)
        let now = TestNode.clock()
        _ = try stage.files.plan(EscrowStage.urls, threshold: 2, emergencySets: true, nowMs: now)
        try await TwoNodes.eventually("the holders have all that there is") {
            try stage.files.sets()?.holders.allSatisfy(\.lacks.isEmpty) == true
        }
        try await stage.stopOwner()
        try await stage.stop()
    }

    /// What a node does at a time. Nothing but its files goes on from one to the next, as if it had
    /// been started anew.
    private static func step(_ keeper: EmergencySetKeeper, _ stage: EscrowStage) async throws {
        var away: [String: UInt64] = [:]
        try await keeper.bringAbout(stage.connect, &away)
    }

    /// At a large hospital the initial build takes hours, during which the node restarts and
    /// records change.
    @Test func initialBuildResumesAfterRestartAndChangesComeFirst() async throws {
        let stage = try await EscrowStage()
        await stage.stopKeeping()
        let records = stage.owner.records
        var patients: [(subject: Identifier, number: String, id: String)] = []
        for number in ["4711", "4712", "4713", "4714"] {
            let id = try await Self.patient(number, at: stage)
            let row = try required(records.index.current(type: "Patient", fhirID: id))
            patients.append((try required(records.index.subject(of: row.record)), number, id))
        }
        // In this order their sets are made.
        patients.sort { $0.subject < $1.subject }
        let first = patients[0]
        let last = patients[3]
        var keeper = stage.owner.emergencySets
        keeper.patientsAtOnce = 1
        let now = TestNode.clock()
        _ = try stage.files.plan(EscrowStage.urls, threshold: 2, emergencySets: true, nowMs: now)
        while try Self.made(first.number, stage).contains(0) { try await Self.step(keeper, stage) }
        let made = try Self.made(first.number, stage)

        let allergy =
            #"{"resourceType":"AllergyIntolerance","#
            + #""patient":{"reference":"Patient/\#(last.id)"}}"#
        _ = try await records.create(
            type: "AllergyIntolerance", body: Array(allergy.utf8), stage.request())
        try await Self.step(keeper, stage)
        #expect(try !Self.made(last.number, stage).contains(0))

        while try stage.files.sets()?.asOfMs == 0 { try await Self.step(keeper, stage) }
        for patient in patients { #expect(try !Self.made(patient.number, stage).contains(0)) }
        #expect(try Self.made(first.number, stage) == made, "nobody's is made again")
        try await stage.stopOwner()
        try await stage.stop()
    }

    /// A brief disk outage only delays the affected sets, and blocks no other patient's.
    @Test func setIsBuiltOnceItsDisksAreBack() async throws {
        let stage = try await EscrowStage()
        await stage.stopKeeping()
        let records = stage.owner.records
        let vault = stage.owner.vault
        _ = try await Self.patient("4711", at: stage)
        let other = try await Self.patient("4712", at: stage)
        let row = try required(records.index.current(type: "Patient", fhirID: other))
        // The other one's is read from a copy.
        for pack in try vault.catalogue.packs(holding: row.locator) {
            vault.cache.put(pack, try await vault.fetch(pack))
        }
        let disks = stage.owner.configuration.directory.path + "/providers"
        try FileManager.default.moveItem(atPath: disks, toPath: disks + ".away")
        try Data().write(to: URL(filePath: disks))

        let now = TestNode.clock()
        _ = try stage.files.plan(EscrowStage.urls, threshold: 2, emergencySets: true, nowMs: now)
        await #expect(throws: NodeError.self) {
            try await Self.step(stage.owner.emergencySets, stage)
        }
        #expect(try Self.made("4711", stage) == [0, 0, 0])
        #expect(try !Self.made("4712", stage).contains(0))
        #expect(try stage.files.sets()?.asOfMs == 0)

        try FileManager.default.removeItem(atPath: disks)
        try FileManager.default.moveItem(atPath: disks + ".away", toPath: disks)
        try await Self.step(stage.owner.emergencySets, stage)
        #expect(try !Self.made("4711", stage).contains(0))
        #expect(try stage.files.sets()?.asOfMs != 0)
        try await stage.stopOwner()
        try await stage.stop()
    }

    /// A member with many patients lets this holder go, while somebody else's glass is broken.
    @Test func emergenciesDoNotWaitUntilAllSetsHaveEnded() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path + "/node")
        let holdings = node.node.escrowHoldings
        var random = SystemRandomNumberGenerator()
        let owner = Identifier(using: &random)
        let other = Identifier(using: &random)
        let sets = "\(node.directory.heldSets)/\(owner)"
        try FileSystem.makeDirectory(sets, mode: 0o700)
        let parts = (1_000..<1_600).map { "\(sets)/\($0).part" }
        for part in parts { try Data(count: 64).write(to: URL(filePath: part)) }
        let ending = Task(executorPreference: SerialThread("test.sets")) {
            try holdings.take(set: Wire.encode(WireHeldSet()), from: owner)
        }
        // Without a pause: somebody asks while most of them are still there.
        let end = ContinuousClock.now + .seconds(60)
        while !FileSystem.isAbsent(parts[0]), ContinuousClock.now < end {}
        _ = try holdings.set(of: WireWantedPatient(), at: other)
        #expect(!FileSystem.isAbsent(parts[599]))
        try await ending.value
        #expect(FileSystem.isAbsent(sets))
        try await node.stop()
    }

    /// Two patients have one number, and who goes was written last.
    private func oneOfTwoWithOneNumberGoes(_ erased: String, _ stage: EscrowStage) async throws {
        let numbers = #""identifier":[{"value":"4711"},{"value":"4712"}]"#
        _ = try await stage.owner.records.update(
            type: "Patient", id: erased,
            body: Array(#"{"resourceType":"Patient","id":"\#(erased)",\#(numbers)}"#.utf8),
            stage.request())
        try await TwoNodes.eventually("both numbers lead there") {
            let made = try Self.made("4711", stage)
            return try !made.contains(0) && made == Self.made("4712", stage)
        }
        // Of a family that has one number, each has a set.
        var wanted = WireWantedPatient()
        wanted.value = "47 11"
        let holdings = stage.holder(0).escrowHoldings
        let owner = stage.owner.identity.member
        let all = try holdings.sets(of: wanted, at: owner)
        #expect(all.count == 2)
        for id in all {
            let set = try holdings.set(of: wanted, at: owner, id)
            #expect(set?.holding.deposit.deposit == id.bytes.field)
        }
        // Not before the others have done so is there a certificate.
        try await stage.erase(erased)
        #expect(try Self.made("4712", stage) == [0, 0, 0])
        #expect(try !Self.made("4711", stage).contains(0))
    }

    /// Each takes a file, and a member names as many patients as it likes.
    private func nobodyFillsADiskWithNames(_ stage: EscrowStage) throws {
        let owner = stage.owner.identity.member
        let name = EscrowHoldings.name(of: "4711", at: owner)
        var held = WireHeldSet()
        held.deposit.owner = owner.bytes.field
        held.deposit.deposit = owner.bytes.field
        held.names = Array(repeating: name.bytes.field, count: EscrowLimit.names + 1)
        #expect(throws: NodeError.self) {
            try stage.holder(0).escrowHoldings.take(set: Wire.encode(held), from: owner)
        }
    }

    /// A part goes to no other node, though that has the signed event.
    private func partsGoWhereTheGlassWasBroken(_ stage: EscrowStage) async throws {
        let holder = stage.holder(0)
        let breaking = stage.holder(1)
        let wallet = try WalletFile.read(breaking.configuration.directory.administratorWallet)
        var event = WireBreakGlass()
        event.reason = "unconscious"
        event.custodian = stage.owner.identity.member.bytes.field
        event.atMs = TestNode.clock()
        event.number = 1
        var wanted = WireWantedPatient()
        wanted.value = "4711"
        wanted.birthDate = "1980-05-17"
        let glass = try BrokenGlass(
            event, wanted, by: wallet.person, evidence: .zero, tier: 2, at: breaking.identity,
            breaking.engine)
        var plan = WireEscrowPlan()
        plan.owner = event.custodian
        var request = EscrowRecovery(
            plan: plan, network: holder.identity.genesis.digest, key: try .generate()
        ).wire()
        request.glass = glass.signed
        for (index, isGiven) in [(1, true), (2, false)] {
            let node = stage.holder(index).identity.node
            let peer = try required(holder.peers.nodes().first { $0.id == node })
            let start = ContinuousClock.now
            let answer = try? await holder.access.emergencies.givePart(
                Wire.encode(request), to: peer, holder.escrowHoldings)
            #expect((answer != nil) == isGiven)
            // The ledger can be asked, and does not have the event: it is waited for first.
            let took = ContinuousClock.now - start
            #expect(!isGiven || took > .milliseconds(1_400), "\(took)")
        }
        // Whoever broke the glass hears what there is within three seconds, whatever is away.
        #expect(BreakGlassService.givenWithin < .seconds(3))
    }
}
