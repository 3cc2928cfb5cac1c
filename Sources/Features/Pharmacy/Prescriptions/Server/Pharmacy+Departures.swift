import CairnKit
import PrescriptionsContract

/// Prescriptions of a member that has left the network. Nobody can show, change or stop them any
/// more, so they count as cancelled.
extension Pharmacy: DepartureSource {
    static let departedHint = translatable(
        "its prescriptions are no longer valid, so the patient needs a new one from another doctor")

    func effects(ofRemoving member: Identifier) throws -> [String] {
        var open = 0
        var dispensed = 0
        let nowMs = ledger.nowMs
        try ledger.state.entries(prefix: StateKey.prescriptionPrefix) { _, value in
            let entry = try Wire.entry(WirePrescriptionState.self, from: value)
            if Identifier(entry.member) == member, !entry.status(atMs: nowMs).isOver { open += 1 }
        }
        try ledger.forEachFill { _, fill in
            let entry = try Digest(fill.prescription).flatMap(ledger.entry)
            if entry?.member == member.bytes.field, fill.undoneMs == 0 { dispensed += 1 }
        }
        var effects = [String]()
        if open > 0 {
            effects.append(
                "\(Counted.text(open, "open prescription")) can no longer be dispensed. "
                    + "Patients need new ones from another doctor.")
        }
        if dispensed > 0, member != self.member {
            effects.append(
                "Your pharmacy keeps \(Counted.text(dispensed, "dispense")) of its prescriptions, "
                    + "but can no longer look up those patients, as for a recall.")
        }
        return effects
    }

    /// What this pharmacy itself knows of a fill's prescription; `nil` unless its issuer has left.
    func departedView(of id: Identifier, _ fill: WireFillState, _ memo: FillMemo) async throws
        -> PrescriptionView?
    {
        guard let prescription = Digest(fill.prescription),
            let entry = try ledger.entry(prescription), let issuer = Identifier(entry.member),
            let name = try ledger.state.departedName(of: issuer),
            let prescriber = Identifier(memo.prescriber)
        else { return nil }
        let dispense = try await records.read(
            type: DispenseRecord.type, id: DispenseRecord.id(of: id), for: .rule
        ).parsed()
        let order = JSONObject([
            "medicationCodeableConcept": dispense["medicationCodeableConcept"],
            "dispenseRequest": JSONObject(["quantity": dispense["quantity"]]),
        ])
        return PrescriptionView(
            id: prescription, order: try MedicationOrder(order.bytes), concept: nil,
            issuer: issuer, issuerName: name,
            signature: .init(
                person: prescriber, name: "user \(prescriber)", isVerified: false, isOwnKey: false),
            patientName: nil, birthDate: nil, entry: entry, nowMs: ledger.nowMs,
            ending: NodeError(left: name).message)
    }
}
