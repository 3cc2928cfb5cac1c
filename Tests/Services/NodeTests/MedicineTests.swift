import AccessAudit
import AccessPolicy
import Contracts
import FeatureKit
import Foundation
import Identity
import LedgerCore
import NodeSupport
@testable import NodeTestSupport
@testable import RecordStore
import Testing

/// What pages for people say of prescriptions that name their medicine by a Medication.
@Suite("Medicines", .features, .timeLimit(.minutes(5)))
struct MedicineTests {
    private static func prescribe(
        _ medicine: String, to patient: String, _ stage: ErasureStage
    ) async throws -> String {
        try await stage.create(
            "MedicationRequest",
            #","status":"active","intent":"order","subject":{"reference":"Patient/\#(patient)"},"#
                + #""medicationReference":{"reference":"Medication/\#(medicine)"}"#)
    }

    private static func shown(
        _ prescription: String, by reader: RecordReader
    ) async throws -> String {
        let stored = try await reader.read(type: "MedicationRequest", id: prescription)
        return String(decoding: try stored.served(), as: UTF8.self)
    }

    private static let atazanavir =
        #","code":{"text":"Atazanavir","coding":[{"system":"http://www.whocc.no/atc","#
        + #""code":"J05AE08"}]}"#

    private static func put(_ medicine: String, _ stage: ErasureStage) async throws {
        let body = #"{"resourceType":"Medication","id":"\#(medicine)"\#(atazanavir)}"#
        _ = try await stage.records.update(
            type: "Medication", id: medicine, body: Array(body.utf8), stage.node.request())
    }

    @Test func labellingManyMedicinesDoesNotDeepenTheStack() {
        let labels = MedicineLabels()
        labels.use { _ in
            var local = 0
            return withUnsafePointer(to: &local) { ["\(UInt(bitPattern: $0))"] }
        }
        let addresses = (0..<1_000).flatMap { _ in labels.classes(of: "aspirin") }
        #expect(Set(addresses).count == 1)
    }

    /// What a pharmacy mixes has no code of its own.
    @Test func aMedicineWithoutANameIsAsSensitiveAsWhatIsInIt() async throws {
        try await ErasureStage.with { stage in
            let patient = try await stage.create("Patient")
            let medicine = try await stage.create(
                "Medication",
                #","ingredient":[{"itemCodeableConcept":{"coding":["#
                    + #"{"system":"http://www.whocc.no/atc","code":"J05AE08"}]}}]"#)
            let id = try await Self.prescribe(medicine, to: patient, stage)
            let found = try stage.records.index.found(type: "MedicationRequest", fhirID: id)
            #expect(found?.data.sensitivity.codes == ["hiv"])
        }
    }

    @Test func anUnreachableMedicineDoesNotPassAsHarmless() async throws {
        let folder = try TestFolder()
        let stage = try await ErasureStage(folder.path + "/data")
        try await Self.put("m", stage)
        let files = FileManager.default
        let disks = stage.node.directory.path + "/providers"
        try files.moveItem(atPath: disks, toPath: disks + ".away")
        try Data().write(to: URL(filePath: disks))
        let error = await #expect(throws: NodeError.self) {
            try await stage.records.classes(ofMedicines: ["Medication/m"])
        }
        #expect(error?.code == .unavailable)
        try files.removeItem(atPath: disks)
        try files.moveItem(atPath: disks + ".away", toPath: disks)
        #expect(try await stage.records.classes(ofMedicines: ["Medication/m"]).codes == ["hiv"])
        try await stage.node.stop()
    }

    /// Whichever comes first, also in one transaction.
    @Test func aPrescriptionIsAsSensitiveAsTheMedicineThatItNames() async throws {
        try await ErasureStage.with { stage in
            let patient = try await stage.create("Patient")
            func label(_ prescription: String) throws -> [String]? {
                let type = "MedicationRequest"
                let found = try stage.records.index.found(type: type, fhirID: prescription)
                return found?.data.sensitivity.codes
            }
            let early = try await Self.prescribe("m", to: patient, stage)
            #expect(try label(early) == [])
            try await Self.put("m", stage)
            #expect(try await label(Self.prescribe("m", to: patient, stage)) == ["hiv"])
            try await TwoNodes.eventually("the earlier one follows") {
                try label(early) == ["hiv"]
            }
            // Also when it is not on the hospital's list any more.
            _ = try await stage.records.delete(
                type: "Medication", id: "m", stage.node.request())
            _ = try await stage.node.node.access.relabel(after: nil, by: stage.node.caller)
            #expect(try label(early) == ["hiv"])
            let bundle =
                #"{"resourceType":"Bundle","type":"transaction","entry":[{"resource":"#
                + #"{"resourceType":"MedicationRequest","id":"r","status":"active","#
                + #""intent":"order","subject":{"reference":"Patient/\#(patient)"},"#
                + #""medicationReference":{"reference":"Medication/n"}},"#
                + #""request":{"method":"PUT","url":"MedicationRequest/r"}},{"resource":"#
                + #"{"resourceType":"Medication","id":"n"\#(Self.atazanavir)},"#
                + #""request":{"method":"PUT","url":"Medication/n"}}]}"#
            _ = try await BundleProcessor(stage.records, stage.node.request()).process(
                Array(bundle.utf8))
            #expect(try label("r") == ["hiv"])
        }
    }

    /// A medication's name can reveal a restricted diagnosis.
    @Test func restrictedLabelHidesAMedicationsName() async throws {
        try await ErasureStage.with { stage in
            let patient = try await stage.create("Patient")
            // The medicine says later what it is, so that the prescription has no label yet.
            let medicine = try await stage.create("Medication", #","code":{"text":"x"}"#)
            let prescription = try await Self.prescribe(medicine, to: patient, stage)
            try await Self.put(medicine, stage)
            let nurse = Viewer(stage.node.node, [.nurse])
            func isNamed() async throws -> Bool {
                try await nurse.request {
                    try await Self.shown(prescription, by: $0.forPeople()).contains("Atazanavir")
                }
            }
            #expect(try await isNamed())
            try await stage.demand { $0.restricted = Choice([Sensitivity.hiv]).bits }
            #expect(try await !isNamed())
            try await stage.demand { $0.restricted = Choice([Sensitivity.psy]).bits }
            #expect(try await isNamed())
        }
    }

    /// However many prescriptions name it.
    @Test func pageReadsAndAuditsEachMedicationOnce() async throws {
        try await ErasureStage.with { stage in
            let patient = try await stage.create("Patient")
            let medicine = try await stage.create("Medication", #","code":{"text":"Warfarin"}"#)
            let first = try await Self.prescribe(medicine, to: patient, stage)
            let second = try await Self.prescribe(medicine, to: patient, stage)
            let nurse = Viewer(stage.node.node, [.nurse])
            let shown = try await nurse.request { reader in
                let page = reader.forPeople()
                let before = try await Self.shown(first, by: page)
                let other =
                    #"{"resourceType":"Medication","id":"\#(medicine)","code":{"text":"Other"}}"#
                _ = try await stage.records.update(
                    type: "Medication", id: medicine, body: Array(other.utf8),
                    stage.node.request())
                return [before, try await Self.shown(second, by: page)]
            }
            #expect(shown.allSatisfy { $0.contains(#""display":"Warfarin""#) }, "\(shown)")
            let notes = try #require(nurse.notes.all.last).filter { $0.subject == nil }
            #expect(notes.map(\.records) == [[try #require(Identifier(hex: medicine))]])
        }
    }
}
