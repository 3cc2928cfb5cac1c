import AccessPolicy
import FHIR
import FHIRAPI
import HTTPKit
import HTTPTypes
import Hummingbird
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import PrescriptionsContract
import RecordStore

/// /api/v1/prescriptions. All are POST, which keeps tokens out of URLs.
extension Prescribing {
    /// A token and a pack's Digital Link.
    private static let bodyBytesMax = 4_096

    func tokenRoute() async throws -> Response {
        let stored = try await record(named: try name(in: try await body(["prescription"])))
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
        return answer(
            own.view,
            [
                "token": own.source.token.text, "prescription": stored.row.reference,
                "warnings": warnings.map {
                    JSONObject(["kind": $0.kind.rawValue, "text": $0.text])
                },
            ])
    }

    func statusRoute() async throws -> Response {
        let body = try await body(["prescription", "token"])
        let name = try name(in: body)
        if caller.holds(.pharmacist), body["token"] != nil {
            let view = try await pharmacy.redeem(PrescriptionToken(text: name), as: pharmacist())
                .view
            let own = try pharmacy.fills(of: view.id).filter { $0.state.undoneMs == 0 }
            return answer(
                view,
                [
                    "dispenses": own.map { DispenseRecord.reference(of: $0.id) },
                    "resource": view.order.json,
                ])
        }
        let stored = try await record(named: name)
        return answer(try await prescription(stored).view, ["prescription": stored.row.reference])
    }

    func cancelRoute() async throws -> Response {
        let own = try await cancel(try name(in: try await body(["prescription", "token"])))
        return answer(own.view, ["prescription": own.source.found.row.reference])
    }

    func dispenseRoute() async throws -> Response {
        let body = try await body(["token", "quantity", "pack"])
        let token = try PrescriptionToken(text: body["token"]?.string ?? "")
        guard let quantity = body["quantity"]?.scalarText.flatMap(Amount.init(text:)) else {
            throw NodeError(.badRequest, "the quantity must be \(Amount.rule)")
        }
        guard body["pack"] == nil || body["pack"]?.kind == .string else {
            throw NodeError(.badRequest, "pack must be the pack's code, as a string")
        }
        let key = call.header(.idempotencyKey)
        guard (1...ReservationKeys.idempotencyKeyBytesMax).contains(key?.utf8.count ?? 1) else {
            throw NodeError(.badRequest, "Idempotency-Key must have 1 to 255 characters")
        }
        let outcome = try await pharmacy.dispense(
            token, quantity, pack: body["pack"]?.string, key: key, as: pharmacist())
        return answer(outcome, status: outcome.isReplay ? .ok : .created)
    }

    func undoRoute() async throws -> Response {
        let body = try await body(["dispense", "token"])
        let fill: Identifier?
        if let dispense = body["dispense"]?.string {
            fill = DispenseRecord.fill(of: dispense)
        } else {
            let token = try PrescriptionToken(text: body["token"]?.string ?? "")
            // The newest also if it is undone, so that a repeated request takes no second one.
            fill = try pharmacy.fills(of: await pharmacy.redeem(token, as: pharmacist()).view.id)
                .first?.id
        }
        guard let fill else { throw Pharmacy.unknownDispense }
        return answer(try await pharmacy.undo(fill, as: pharmacist()), status: .ok)
    }

    private func body(_ names: [String]) async throws -> JSONView {
        try handlers.requireNoQuery(call)
        try ContentNegotiation.requireJSONBody(call)
        return try await call.body.collect(limitBytes: Self.bodyBytesMax) { bytes in
            guard let root = try? JSONDocument(input: bytes).root, root.kind == .object,
                root.members.allSatisfy({ names.contains($0.key.string ?? "") })
            else {
                throw NodeError(
                    .badRequest,
                    "the body must be a JSON object with only: \(names.joined(separator: ", "))")
            }
            return root
        }
    }

    private func name(in body: JSONView) throws -> String {
        guard let name = (body["token"] ?? body["prescription"])?.string else {
            throw NodeError(
                .badRequest, "the body names no prescription",
                hint: #"send {"prescription": "MedicationRequest/ID"}"#)
        }
        return name
    }

    private func answer(_ outcome: Pharmacy.Outcome, status: HTTPResponse.Status) -> Response {
        answer(
            outcome.view,
            [
                "dispense": DispenseRecord.reference(of: outcome.fill),
                "dispense_quantity": outcome.quantity, "replay": outcome.isReplay,
            ], status: status)
    }

    private func answer(
        _ view: PrescriptionView, _ members: KeyValuePairs<String, (any JSONWritable)?>,
        status: HTTPResponse.Status = .ok
    ) -> Response {
        var object = JSONObject(members)
        object.add(contentsOf: view.json)
        return Response.json(object.bytes, status: status, isFHIR: false)
    }
}
