import AccessPolicy
import Consent
import Contracts
import FHIR
import FHIRAPI
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import Ordering
import PrescriptionsContract
import RecordStore
import SearchIndex
import SupplyChainContract
import Synchronization
import Testing
import Vault

@testable import NodeTestSupport
@testable import Prescriptions

@Suite(.features) struct PrescriptionTests {
    @Test func pharmaciesShareOneQuantityAndOneWinsARace() async throws {
        try await PrescriptionStage.with(["Linden", "Birch"]) { stage in
            let own = stage.pharmacists[0]
            let linden = stage.pharmacists[1]
            let birch = stage.pharmacists[2]
            let token = try await stage.prescribe(
                "a", #""numberOfRepeatsAllowed":1,"quantity":{"value":30,"unit":"capsules"}"#)
            #expect(
                try await stage.patient.ask("token", ["prescription": "a"]).json.at("token")
                    == token)
            let seen = try await linden.ask("status", ["token": token.lowercased()])
            #expect(seen.shows("Amoxicillin", "One at night", "Castellanos", "Dr Okafor"))
            #expect(try seen.json.at("prescriber.signature") == "verified")
            #expect(!seen.text.contains("Otitis"))
            // Her own search may ask the pharmacy for a match, which her log names too.
            let lookups = try await stage.patient.find("AuditEvent?patient=41").filter {
                $0.at("agent.who.identifier.value") == "\(linden.id)"
            }
            let details = lookups.flatMap { $0.items("entity") }.flatMap { $0.items("detail") }
            #expect(details.count { $0.at("valueString") == "Linden" } == 1)

            #expect(try await linden.dispense(token, "31").status == 409)
            #expect(try await linden.dispense(token, "10").status == 201)
            #expect(try await linden.dispense(token, "10").status == 201)
            async let first = linden.dispense(token, "7.5", key: "k")
            async let again = linden.dispense(token, "7.5", key: "k")
            #expect(try await [first.status, again.status].sorted() == [200, 201])
            #expect(try await linden.dispense(token, "1", key: "k").status == 422)
            #expect(try await own.dispense(token, "2.5").shows(#""remaining":30,"#))

            async let one = linden.dispense(token, "30")
            async let other = birch.dispense(token, "30")
            let replies = try await [one, other].sorted { $0.status < $1.status }
            #expect(replies.map(\.status) == [201, 409])
            #expect(replies[1].shows("fully dispensed: 60 of 60 capsules"))
            #expect(try await linden.dispense(token, "7.5", key: "k").status == 200)

            let query = "MedicationDispense?patient=41&prescription=MedicationRequest/a"
            for person in [stage.doctor, stage.patient] {
                try await stage.net.eventually("the dispenses arrive") {
                    try await person.find(query).count == 5
                }
            }
            #expect(try await linden.find("MedicationRequest").isEmpty)
            #expect(try await !linden.get("/fhir/MedicationDispense").text.contains("Castellanos"))
            #expect(
                try await stage.patient.get("/prescriptions/a").shows("Fully dispensed", "Linden"))
            try await auditAndObject(stage)
        }
    }

    private func auditAndObject(_ stage: PrescriptionStage) async throws {
        let linden = stage.pharmacists[1]
        let birch = stage.pharmacists[2]
        let token = try await stage.prescribe("b")
        let reader = try await stage.net[1].enrol(.pharmacist)
        let dispense = try #require(try await linden.dispense(token, "1").json.at("dispense"))
        #expect(try await reader.get("/fhir/\(dispense)").status == 200)
        try await stage.net.eventually("her log has the pharmacy's read") {
            try await stage.patient.find("AuditEvent?patient=41&_count=500").contains {
                let text = String(decoding: $0.rawBytes, as: UTF8.self)
                return text.contains("\(reader.id)") && text.contains("Linden")
            }
        }

        var draft = ConsentDraft()
        var command = WireBasisCommand()
        draft.forbids = true
        draft.grantee = stage.net[1].id
        command.open = try await stage.net[0].node.access.consents.prepare(
            draft, of: "41", by: stage.patient.id
        ).command
        try await stage.patient.stamp("basis", Wire.encode(command))
        for refused in [
            try await linden.ask("status", ["token": token]), try await linden.dispense(token, "1"),
        ] {
            #expect(refused.status == 403 && refused.shows("objected"))
        }
        let undone = try await linden.ask("undo", ["dispense": dispense])
        #expect(undone.shows(#""remaining":30,"#) && !undone.shows("Castellanos"))
        #expect(try await birch.dispense(token, "1").status == 201)
    }

    @Test func refusesWhatWasNotPrescribedAndWhoMayNotAsk() async throws {
        try await PrescriptionStage.with([]) { stage in
            let hospital = stage.net[0]
            let pharmacist = stage.pharmacists[0]
            let token = try await stage.prescribe("a")
            let nurse = try await hospital.enrol(.nurse)
            let stranger = try await hospital.enrolPatient("42")
            let insurer = try await hospital.enrol(.insurerOfficer)
            for (person, action, status) in [
                (nurse, "token", 403), (pharmacist, "token", 403), (stranger, "token", 404),
                (stranger, "status", 404), (insurer, "status", 403), (pharmacist, "cancel", 403),
                (stage.patient, "cancel", 403),
            ] {
                #expect(try await person.ask(action, ["prescription": "a"]).status == status)
            }
            // The media type is checked before the body.
            let form = try await stage.doctor.post("/api/v1/prescriptions/token", form: ["a": "b"])
            #expect(form.status == 415)
            #expect(try await stranger.get("/prescriptions/a").status == 404)
            #expect(try await stage.doctor.dispense(token, "1").status == 403)
            let guessed = token.dropLast() + (token.last == "0" ? "1" : "0")
            #expect(try await pharmacist.dispense(String(guessed), "1").status == 404)
            for quantity in ["0", "-1", "1e3", "0.0001", "", "99999999999999999999"] {
                #expect(try await pharmacist.dispense(token, quantity).status == 400)
            }

            try await stage.write("bare", nil)
            try await stage.write("draft", status: "draft")
            try await stage.write("forged", by: pharmacist)
            for (id, words) in [
                ("bare", "dispenseRequest.quantity"), ("draft", "status draft"),
                ("forged", "not a practitioner"),
            ] {
                #expect(try await stage.doctor.ask("token", ["prescription": id]).shows(words))
            }
            try await stage.write("a", #""quantity":{"value":900}"#, by: pharmacist)
            #expect(try await pharmacist.dispense(token, "1").shows("on hold"))
            try await stage.write("a", #""quantity":{"value":40}"#)
            #expect(try await pharmacist.dispense(token, "35").status == 201)
            #expect(try await stage.doctor.ask("cancel", ["prescription": "a"]).shows("cancelled"))
            #expect(try await pharmacist.dispense(token, "1").shows("cancelled"))

            for (id, period, words) in [
                ("old", #""end":"2001-01-01""#, "expired"),
                ("early", #""start":"2999-01-01""#, "not yet valid"),
            ] {
                let token = try await stage.prescribe(
                    id, #""quantity":{"value":1},"validityPeriod":{\#(period)}"#)
                #expect(try await pharmacist.dispense(token, "1").shows(words))
            }
        }
    }

    @Test func laterEditsChangeNeitherTheMedicineNorWhatIsLeft() async throws {
        try await PrescriptionStage.with([]) { stage in
            let hospital = stage.net[0]
            let pharmacist = stage.pharmacists[0]
            func token(for patient: String) async throws -> TestReply {
                try await hospital.put("Patient", patient, "")
                try await hospital.put(
                    "MedicationRequest", "a",
                    """
                    ,"status":"active","intent":"order",
                    "subject":{"reference":"Patient/\(patient)"},
                    "medicationReference":{"reference":"Medication/m"},
                    "dispenseRequest":{"quantity":{"value":30}}
                    """)
                return try await stage.doctor.ask("token", ["prescription": "a"])
            }
            try await hospital.put("Medication", "m", #","code":{"text":"Ibuprofen"}"#)
            let first = try #require(try await token(for: "1").json.at("token"))
            let second = try #require(try await token(for: "2").json.at("token"))
            try await stage.net.pass(ms: 1_000)
            try await hospital.put("Medication", "m", #","code":{"text":"Morphine"}"#)
            #expect(try await pharmacist.dispense(first, "1").status == 404)
            #expect(try await pharmacist.dispense(second, "30").shows("Ibuprofen"))
            #expect(try await token(for: "3").shows("before its patient changed"))
        }
    }

    @Test func aCrashBetweenTheStepsLosesNothing() async throws {
        try await PrescriptionStage.with(["Linden"]) { stage in
            let net = stage.net
            let pharmacist = stage.pharmacists[1]
            var tokens: [String] = []
            for id in ["a", "b", "c", "d"] { tokens.append(try await stage.prescribe(id)) }
            func isCancelled(_ place: Int) throws -> Bool {
                let id = try PrescriptionToken(text: tokens[place]).id(issuer: net[0].id)
                return try net[0].pharmacy.ledger.entry(id)?.cancelledMs != 0
            }
            try await stage.write("b", status: "entered-in-error")
            try await net.eventually("the ledger follows the record") { try isCancelled(1) }

            // From here on the workers see nothing, as if their nodes had died.
            for member in net.members {
                member.pharmacy.backlog.state.withLock { $0.isOpen = false }
            }
            try await stage.write("c", status: "stopped")
            #expect(try await pharmacist.dispense(tokens[2], "1").shows("cancelled"))
            try await stage.write("d", status: "cancelled")
            let token = try PrescriptionToken(text: tokens[0])
            let pharmacy = net[1].pharmacy
            let fill = token.fill(by: net[1].id, key: "\(pharmacist.id)/k")
            let command = try pharmacy.command(
                fill, token, Amount(30_000), [],
                await pharmacy.redeem(token, as: pharmacist.caller),
                pharmacist.caller)
            #expect(try await pharmacy.ledger.submit(.fill(command)) == nil)
            #expect(try await pharmacist.find("MedicationDispense").isEmpty && !isCancelled(3))
            try await net.restart(net[0])
            try await net.eventually("the restart finishes both") {
                try await stage.doctor.find("MedicationDispense?patient=41").count == 1
                    && isCancelled(3)
            }
            #expect(try await pharmacist.dispense(tokens[0], "30", key: "k").status == 200)
            #expect(try await pharmacist.find("MedicationDispense").count == 1)
            try await net.stop(net[0])
            let repeated = try await pharmacist.dispense(tokens[0], "30", key: "k")
            #expect(repeated.shows("was dispensed"), "\(repeated.text)")
        }
    }

    @Test func thePharmacysScheduleDecidesWhenAnErasedPatientsDispensesGo() async throws {
        try await PrescriptionStage.with(["Linden"]) { stage in
            let net = stage.net
            let pharmacist = stage.pharmacists[1]
            let records = net[1].node.records
            let token = try await stage.prescribe("a")
            var rows: [VersionRow] = []
            for _ in 0..<3 {
                let name = try #require(
                    try await pharmacist.dispense(token, "1").json.at("dispense"))
                rows += try await records.erasure.scope(.record(name))
            }
            try await net.eventually("the dispenses arrive") {
                try await stage.doctor.find("MedicationDispense?patient=41").count == 3
            }
            let deleted = rows[1]
            let held = rows[2]
            #expect(try await pharmacist.send("DELETE", "/fhir/\(deleted.reference)").status < 300)
            let officer = try await net[1].enrol(.privacyOfficer)
            var command = WireErasureCommand()
            command.hold.records = [held.record.bytes.field]
            command.hold.reason = "lawsuit"
            let hold = try await officer.stamp("erasure", Wire.encode(command))
            func awaitErasure(_ row: VersionRow) async throws {
                try await net.eventually("the pharmacy reports the erasure") {
                    try records.state.erasure(of: row.record).flatMap(records.state.erasure)?
                        .standing == .done
                }
            }

            try await net[0].erase(patient: "41")
            // The pharmacy ends these shares after it has decided what to erase.
            try await net.eventually("the hospital has no copy") {
                try rows.allSatisfy {
                    try net[0].node.records.index.current(record: $0.record) == nil
                }
            }
            #expect(try await pharmacist.get("/fhir/\(rows[0].reference)").status == 200)
            #expect(try rows.allSatisfy { try records.state.erasure(of: $0.record) == nil })

            try await officer.keepNothing()
            try await awaitErasure(deleted)
            let kept = try rows.map { try records.vault.keystore.keeps($0.locator) }
            #expect(kept == [false, false, true])
            command.lift.hold = hold.bytes.field
            command.lift.reason = "settled"
            _ = try await officer.stamp("erasure", Wire.encode(command))
            try await awaitErasure(held)
            #expect(try !records.vault.keystore.keeps(held.locator))
            #expect(try await pharmacist.get("/fhir/\(held.reference)/_history/1").status == 404)
            #expect(try await pharmacist.ask("status", ["token": token]).status == 410)
            #expect(try await pharmacist.ask("undo", ["dispense": held.reference]).status == 410)
            let erasure = try #require(try records.state.erasure(of: held.record))
            #expect(try await officer.get("/erasures").status == 200)
            #expect(try await officer.get("/api/v1/erasures/\(erasure)/certificate").status == 200)
        }
    }

    @Test func aPackGoesWithItsFillAndItsRecallReachesThePatient() async throws {
        try await PrescriptionStage.with(["Linden"]) { stage in
            let net = stage.net
            let pharmacist = stage.pharmacists[1]
            let gtin = "09521234543213"
            func step(_ change: (inout WirePackStep) -> Void) async throws {
                var command = WirePacksCommand()
                var step = WirePackStep()
                var random = SystemRandomNumberGenerator()
                step.id = Identifier(using: &random).bytes.field
                change(&step)
                command.steps = [step]
                let done = try await net[1].node.engine.act(
                    .packs, Wire.encode(command), nowMs: net.nowMs)
                try #require(done.refusal == nil)
            }
            let product = PackToken.product(gtin).bytes.field
            let expiry = try #require(ExpiryDate("991231"))
            try await step {
                $0.register.product = product
                $0.register.facts = product
            }
            try await step {
                $0.commission.product = product
                $0.commission.expiryDay = expiry.day
                $0.commission.lot = PackToken.lotHash(gtin, "L7").bytes.field
                $0.commission.serials =
                    ["S1", "S2"].flatMap { PackToken.serialHash(gtin, $0).bytes }.field
            }
            let token = try await stage.prescribe("a")
            func dispense(_ serial: String, _ quantity: String = "10") async throws -> TestReply {
                try await pharmacist.dispense(
                    token, quantity, pack: "(01)\(gtin)(21)\(serial)(10)L7(17)991231")
            }
            #expect(try await dispense("S9").shows("unknown serial"))
            #expect(try await dispense("S1", "31").status == 409)
            #expect(try await dispense("S1").status == 201)
            #expect(try await dispense("S1").shows("already dispensed"))
            #expect(try await stage.pharmacists[0].ask("undo", ["token": token]).status == 404)
            for _ in 0..<2 {
                #expect(
                    try await pharmacist.ask("undo", ["token": token]).shows(#""remaining":30,"#))
            }
            let reference = try #require(try await dispense("S1").json.at("dispense"))

            try await step { $0.recall = PackToken.lot(gtin, "L7").bytes.field }
            #expect(try await dispense("S2").shows("recalled"))
            #expect(try await pharmacist.get("/home").shows("Castellanos", "Unnamed", "lot L7"))
            let path = "/pharmacy/dispenses/\(reference.dropFirst("MedicationDispense/".count))"
            #expect(try await pharmacist.get(path).shows("patient, Castellanos", "not be compared"))
            #expect(try await pharmacist.get("/inbox").shows(path))
            _ = try await stage.patient.wait(
                "/prescriptions", for: "(lot L7) has been recalled", "Contact Linden")
            #expect(try await stage.patient.get("/home").shows("(lot L7) has been recalled"))
            #expect(try await stage.patient.get("/inbox").shows("medicine that you received"))
            try await net.eventually("the undo arrives") {
                try await stage.doctor.find("MedicationDispense?status=entered-in-error").count == 1
            }
            try await net.pass(days: 11)
            #expect(try await pharmacist.ask("undo", ["dispense": reference]).shows("10 days"))
            try await stage.hideWhichPacksFilledPrescriptions()
        }
    }
}
