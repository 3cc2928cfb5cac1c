import ClientKit
import FeatureKit
import Foundation
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import TestSupport
import Testing

/// A patient's erasure request in the console, and its review.
@Suite(.serialized) struct ErasurePageTests {
    private typealias User = CorrectionStage.User
    private let understood = ["understood": "yes"]

    @Test func aWholeRecordWithItsFileIsErasedOnAppeal() async throws {
        try await CorrectionStage.with { stage in
            let ada = stage.ada
            let server = stage.server
            let form = "/patients/ada/erasure"
            let officer = try await User(.privacyOfficer, at: server)
            let administrator = try await User(.administrator, at: server)
            let schedule = ErasureContractCommand.retention([.keepingNothing])
            #expect(try await officer.submit(schedule.bytes).problem == "")
            let file = try await server.send(
                "PUT", "/fhir/Binary/scan", headers: [("content-type", "text/plain")], body: [0x41])
            try #require(file.status == 201)
            try await stage.put(
                "DocumentReference/d",
                #""status":"current","subject":{"reference":"Patient/ada"},"#
                    + #""content":[{"attachment":{"url":"Binary/scan"}}]"#)
            #expect(try await stage.ben.post(form, understood).status == 404)
            #expect(try await stage.doctor.post(form, understood).status == 403)
            #expect(try await ada.post(form, [:]).status == 422)
            let record = try #require(
                try server.node.records.index.current(type: "Binary", fhirID: "scan"))
            let alone = ErasureContractCommand.request(
                records: [record.record], ground: "unlawful", reason: nil)
            #expect(try await stage.ben.submit(alone.bytes).problem.contains("their own records"))
            let asked = try await ada.post("/corrections/Patient/ada/request", ["text": "My name"])
            #expect(asked.status == 204)

            let id = try await ada.sign(form, understood)
            let path = "/erasures/\(id)"
            #expect(try await ada.post(form, understood).text.contains("already waiting"))
            #expect(try await stage.ben.get(path).status == 404)
            #expect(try await !stage.ben.get("/erasures").text.contains(path))
            #expect(try await ada.post(path, ["decision": "checked"]).status == 409)
            #expect(try await officer.get("/home").text.contains(path))
            let review = try await officer.get(path).text
            #expect(review.contains("Ada Moss") && review.contains("File (1)"), "\(review)")
            try await officer.sign(path, ["decision": "legal-claim"])
            #expect(try await ada.get(path).text.contains("needed for a legal claim"))

            try await ada.sign(path, [:])
            #expect(try await officer.post(path, ["decision": "checked"]).status == 409)
            try await administrator.sign(path, ["decision": "checked"])
            #expect(try await ada.get("/api/v1/erasures/\(id)/certificate").status == 200)
            #expect(try await ada.get(path).text.contains("Download the certificate"))
            #expect(try await ada.get("/home").text.contains(path))
            #expect(try await stage.doctor.get("/fhir/Binary/scan").status != 200)
            let index = server.node.records.index
            #expect(try index.privateRecords(withKeys: ["correction-request"]).isEmpty)
        }
    }

    @Test func aLegalHoldLeavesOnlyRefusal() async throws {
        try await CorrectionStage.with { stage in
            let officer = try await User(.privacyOfficer, at: stage.server)
            try await stage.put(
                "Condition/c",
                #""subject":{"reference":"Patient/ada"},"#
                    + #""code":{"text":"\#(CorrectionStage.markup)"}"#
            )
            // Its reason goes with it.
            _ = try await stage.doctor.post(
                "/corrections/Condition/c/error", ["reason": "Never so"])
            let form = "/patients/ada/erasure?record=Condition/c"
            #expect(try await stage.ada.get(form).text.contains(CorrectionStage.escaped))
            #expect(
                try await stage.ben.get("/patients/ben/erasure?record=Condition/c").status == 404)
            let path = "/erasures/\(try await stage.ada.sign(form, understood))"
            let row = try #require(
                try stage.server.node.records.index.current(type: "Condition", fhirID: "c"))
            let hold = ErasureContractCommand.hold(
                records: [row.record], patients: false, reason: "lawsuit")
            #expect(try await officer.submit(hold.bytes).problem == "")
            let page = try await officer.get(path).text
            #expect(
                page.contains("Provenance (1)") && page.contains("is under a legal hold"), "\(page)"
            )
            #expect(try await officer.post(path, ["decision": "checked"]).status == 422)
        }
    }
}
