import FHIR
import HTTPKit
import Hummingbird
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import PrescriptionsContract
import RecordStore

/// The routes of `PrescriptionAPI`.
extension PrescriptionHandler {
    func token() async throws -> Response {
        let request = try await body(PrescriptionAPI.TokenRequest.self)
        let stored = try await record(named: request.prescription)
        guard let found = try records.index.found(record: stored.row.record),
            mayHoldToken(of: found)
        else { throw NodeError(.forbidden, "only a practitioner or the patient gets the token") }
        let own = try await prescription(stored)
        if try ledger.entry(own.source.id) == nil { _ = try issuer.terms(of: own.source) }
        var warnings = [PrescriptionWarning]()
        if caller.holds(.practitioner) {
            let medicine = Substances(
                concepts: own.view.concept.map { [$0] } ?? [], names: [own.view.medicine])
            warnings = try await self.warnings(
                about: medicine, for: own.patient, except: stored.row.record)
        }
        var reply = own.view.reply
        (reply.token, reply.prescription) = (own.source.token.text, stored.row.reference)
        reply.warnings = warnings.isEmpty ? nil : warnings
        return try .json(encoding: reply)
    }

    func status() async throws -> Response {
        let request = try await body(PrescriptionAPI.Name.self)
        guard caller.holds(.pharmacist), let token = request.token else {
            let stored = try await record(named: request.text)
            var reply = try await prescription(stored).view.reply
            reply.prescription = stored.row.reference
            return try .json(encoding: reply)
        }
        let view = try await pharmacy.redeem(PrescriptionToken(text: token), as: pharmacist()).view
        let own = try pharmacy.fills(of: view.id).filter { $0.state.undoneMs == 0 }
        var reply = view.reply
        reply.dispenses = own.isEmpty ? nil : own.map { DispenseRecord.reference(of: $0.id) }
        let json = try JSONDocument(parsing: Response.jsonBytes(reply)).root
        return .json(json.setting(["resource": view.order.json]).bytes, isFHIR: false)
    }

    func cancel() async throws -> Response {
        let request = try await body(PrescriptionAPI.Name.self)
        let own = try await cancel(request.text)
        var reply = own.view.reply
        reply.prescription = own.source.found.row.reference
        return try .json(encoding: reply)
    }

    func dispense() async throws -> Response {
        let request = try await body(PrescriptionAPI.Dispense.self)
        let token = try PrescriptionToken(text: request.token)
        guard let quantity = Amount(text: request.quantity.text) else {
            throw NodeError(.badRequest, "the quantity must be \(Amount.rule)")
        }
        let key = call.header(.idempotencyKey)
        guard (1...ReservationKeys.idempotencyKeyBytesMax).contains(key?.utf8.count ?? 1) else {
            throw NodeError(.badRequest, "Idempotency-Key must have 1 to 255 characters")
        }
        let outcome = try await pharmacy.dispense(
            token, quantity, pack: request.pack, key: key, as: pharmacist())
        return try .json(encoding: outcome.reply, status: outcome.isReplay ? .ok : .created)
    }

    func undo() async throws -> Response {
        let request = try await body(PrescriptionAPI.Undo.self)
        let fill: Identifier?
        if let dispense = request.dispense {
            fill = DispenseRecord.fill(of: dispense)
        } else {
            let token = try PrescriptionToken(text: request.token ?? "")
            // The newest also if it is undone, so that a repeated request takes no second one.
            fill = try pharmacy.fills(of: await pharmacy.redeem(token, as: pharmacist()).view.id)
                .first?.id
        }
        guard let fill else { throw Pharmacy.unknownDispense }
        return try .json(encoding: await pharmacy.undo(fill, as: pharmacist()).reply)
    }

    private func body<Input: Decodable & Sendable>(_ type: Input.Type) async throws -> Input {
        try requireNoQuery()
        try ContentNegotiation.requireJSONBody(call)
        return try await call.json(type, limitBytes: PrescriptionAPI.bodyBytesMax) { $0 }
    }
}

extension PrescriptionAPI.Name {
    fileprivate var text: String {
        get throws {
            guard let text = token ?? prescription else {
                throw NodeError(
                    .badRequest, "the body names no prescription",
                    hint: #"send {"prescription": "MedicationRequest/ID"}"#)
            }
            return text
        }
    }
}

extension Pharmacy.Outcome {
    fileprivate var reply: PrescriptionAPI.Reply {
        var reply = view.reply
        reply.dispense = DispenseRecord.reference(of: fill)
        (reply.dispenseQuantity, reply.replay) = (quantity, isReplay)
        return reply
    }
}
