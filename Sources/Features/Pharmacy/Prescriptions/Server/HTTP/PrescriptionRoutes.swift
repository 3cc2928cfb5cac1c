import CairnKit
import Formulary
import PrescriptionsContract

/// The routes of `PrescriptionAPI`.
extension PrescriptionHandler {
    /// Of a medicine's name or its directions: a few lines.
    private static let textBytesMax = 2_000

    func check() async throws -> Response {
        let request = try await body(PrescriptionAPI.CheckRequest.self)
        guard request.medicine.contains(where: { !$0.isWhitespace }),
            max(request.medicine.utf8.count, request.dose?.utf8.count ?? 0) <= Self.textBytesMax
        else {
            throw NodeError(
                .badRequest,
                "medicine must not be empty; it and dose have at most \(Self.textBytesMax) bytes"
            )
        }
        let name = "Patient/" + request.patient.trimmingPrefix("Patient/")
        guard case .relative(let type, let id, nil) = ReferenceTarget(name) else {
            throw NodeError(.badRequest, "patient must be an id, or Patient/ID")
        }
        let report = try await SafetyHandler(context).safetyCheck(
            ProposedMedicine(text: request.medicine, dose: request.dose),
            for: try await reader.read(type: type, id: id))
        return try .json(encoding: PrescriptionAPI.Check(report, withNotes: request.notes == true))
    }

    func token() async throws -> Response {
        let request = try await body(PrescriptionAPI.TokenRequest.self)
        if let copy = try await connected(named: request.prescription) {
            return try connectedReply(copy)
        }
        let stored = try await record(named: request.prescription)
        guard let found = try records.index.found(record: stored.row.record),
            mayHoldToken(of: found)
        else { throw NodeError(.forbidden, "only a practitioner or the patient gets the token") }
        try Reason.require(["override.reason": request.override?.reason])
        let isDoctor = caller.holds(.practitioner)
        let own = try await prescription(stored, rechecks: isDoctor, overriding: request.override)
        if let open = own.blocking, !own.source.isDeceased {
            throw isDoctor ? open.refusal("no token was issued") : Self.awaitsReview
        }
        var reply = own.view.reply
        reply.token = try token(of: own).text
        reply.prescription = stored.row.reference
        if isDoctor, let report = own.report {
            let warnings = PrescriptionAPI.Warning.all(in: report)
            reply.warnings = warnings.isEmpty ? nil : warnings
            reply.add(report, try await overrides(of: own.source))
        }
        return try .json(encoding: reply)
    }

    func status() async throws -> Response {
        let request = try await body(PrescriptionAPI.Name.self)
        guard caller.holds(.pharmacist), let text = request.token else {
            let stored = try await record(named: request.text)
            let own = try await prescription(stored)
            var reply = own.view.reply
            reply.add(own.blocking == nil ? nil : own.report, try await overrides(of: own.source))
            reply.prescription = stored.row.reference
            reply.alerts = own.blocking?.code
            return try .json(encoding: reply)
        }
        let token = try PrescriptionToken(text: text)
        let redeemed = try await pharmacy.redeem(token, as: pharmacist())
        let view = redeemed.view
        if let fill = try pharmacy.unconfirmedFill(of: view.id) { try await ledger.settle(fill) }
        let own = try pharmacy.fills(of: view.id).filter { $0.state.undoneMs == 0 }
        var reply = view.reply
        if view.status != .cancelled {
            let check = try await self.check(redeemed, token)
            reply.add(check.report, check.overrides)
            reply.alerts = check.open.isEmpty ? nil : check.open.code
        }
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
        let key = call.header(.idempotencyKey)
        // A site that is offline still tells a repeated request what became of it.
        if key == nil { try await node.outbox.requireSent() }
        let request = try await body(PrescriptionAPI.Dispense.self)
        guard let quantity = Amount(text: request.quantity.text) else {
            throw NodeError(.badRequest, "the quantity must be \(Amount.rule)")
        }
        guard (1...ReservationKeys.idempotencyKeyBytesMax).contains(key?.utf8.count ?? 1) else {
            throw NodeError(.badRequest, "Idempotency-Key must have 1 to 255 characters")
        }
        try request.validate()
        let token =
            if let name = request.prescription { try await token(ofOwn: name) } else {
                try PrescriptionToken(text: request.token ?? "")
            }
        var checked: DispenseCheck?
        let outcome = try await pharmacy.dispense(
            token, quantity, packs: request.codes, product: request.product, key: key,
            as: pharmacist()
        ) { redeemed, supply in
            var supply = supply
            supply.substitutionReason = request.substitution
            if let refusal = supply.refusal(for: redeemed.view) { throw refusal }
            let check = try await self.check(redeemed, token, supply)
            checked = check
            return try clearing(supply, check, by: request.override)
        }
        var reply = outcome.reply
        if let caveat = outcome.supply?.caveat { checked?.report.notChecked.append(caveat) }
        if request.product != nil, !request.codes.isEmpty {
            checked?.report.notChecked.append("The typed product, since the pack's code names one.")
        }
        reply.stock = try pharmacy.stock.line(of: request.product, drawnBy: outcome.fill)
        reply.add(checked?.report, checked?.overrides ?? [])
        return try .json(encoding: reply, status: outcome.isReplay ? .ok : .created)
    }

    func undo() async throws -> Response {
        let request = try await body(PrescriptionAPI.Undo.self)
        let fill: Identifier?
        if let dispense = request.dispense {
            fill = DispenseRecord.fill(of: dispense)
        } else {
            let token = try PrescriptionToken(text: request.token ?? "")
            // Take the newest fill even if it is undone, so that a repeated request does not undo a
            // second one.
            fill = try pharmacy.fills(of: await pharmacy.redeem(token, as: pharmacist()).view.id)
                .first?.id
        }
        guard let fill else { throw Pharmacy.unknownDispense }
        return try .json(encoding: await pharmacy.undo(fill, as: pharmacist()).reply)
    }

    func count(_ request: PrescriptionAPI.Count) throws -> PrescriptionAPI.Stock {
        let person = try pharmacist().person
        let key = call.header(.idempotencyKey).map { Digest.sha256(Array("\(person)/\($0)".utf8)) }
        try pharmacy.stock.record(request, key: key?.description)
        return .init(products: try pharmacy.stock.lines())
    }

    private func body<Input: Decodable & Sendable>(_ type: Input.Type) async throws -> Input {
        try requireNoQuery()
        try ContentNegotiation.requireJSONBody(call)
        return try await call.json(type, limitBytes: PrescriptionAPI.bodyBytesMax) { $0 }
    }
}

extension PrescriptionAPI.Reply {
    fileprivate mutating func add(_ report: SafetyReport?, _ overrides: [AlertOverride]) {
        check = report.map { .init($0, withNotes: true) }
        self.overrides = overrides.isEmpty ? nil : overrides
    }
}

extension PrescriptionAPI.Dispense {
    fileprivate var codes: [String] { (pack.map { [$0] } ?? []) + (packs ?? []) }

    fileprivate func validate() throws {
        guard (token == nil) != (prescription == nil) else {
            throw NodeError(.badRequest, "the body must have either token or prescription")
        }
        try Reason.require([
            "product": product, "substitution": substitution, "override.reason": override?.reason,
        ])
        guard substitution == nil || !codes.isEmpty || product != nil else {
            throw NodeError(
                .badRequest, "a substitution must say what is handed over",
                hint: "give the pack's code, or the product's name")
        }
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
        reply.dispenseQuantity = quantity
        reply.replay = isReplay
        reply.product = supply?.title
        reply.packs = packs.isEmpty ? nil : packs
        reply.substitution = supply?.substitutionReason
        return reply
    }
}
