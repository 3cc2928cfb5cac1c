import CairnKit
import Genomes
import Studies
import StudiesContract

/// A genome's secret comes from its owner's wallet, and this node first sees it in her consent.
extension AnchorHandler {
    func invoice(_ request: InvoiceRequest) async throws -> InvoiceReport {
        let studies = services[StudyService.self]
        let reader = try reader
        let study = try studies.study(named: request.study)
        let wei = try Ether.wei(request.amount)
        let patient = try await studies.patient(request.patient, reader)
        guard try await GenomeReader(reader).hasGenome(of: patient.row),
            let first = try node.records.index.version(record: patient.row.record, 1)
        else { throw NodeError(.notFound, "the patient has no genome") }
        // Erasure destroys this secret, and with it the only link from a payment to the patient.
        let secret: Digest
        do { secret = try await node.records.vault.open(first.locator).secret } catch {
            throw VaultProblem.error(error)
        }
        let token = Digest.sha256(secret.bytes + study.id.bytes)
        if let report = try collected(token) { return report }
        guard !patient.signsFor.isEmpty else {
            throw NodeError(
                .forbidden,
                "nothing was collected; only the patient or a guardian can offer a genome")
        }
        try study.requireGenomes()
        try studies.requireEligible(patient, for: study)
        let consent = try studies.command(.yes, subjects: patient.signsFor, study: study).bytes
        guard let hash = request.hash else { return InvoiceReport(consent: Hex.encode(consent)) }
        guard let salt = request.salt else {
            let invoice = try service.account().finalDeployment().invoice(hash, wei: wei)
            return InvoiceReport(invoice: "\(invoice)")
        }
        let name = try Payment.name(.incoming, hash)
        guard let payment = try service.stores.payments.read(name), payment.study == study.id,
            payment.invoice.wei == wei, payment.state.isOpen, payment.token == nil
        else {
            throw NodeError(
                .conflict, "the sponsor has no open lock of this amount for this study",
                hint: "its administrator runs `cairn anchor lock INVOICE --study STUDY`")
        }
        guard let id = request.transaction else {
            try await service.requireLocked(payment.invoice)
            return InvoiceReport(invoice: "\(payment.invoice)")
        }
        let written = try node.reader.transaction(id)?.transaction
        guard let intent = written.map(node.engine.state.signed)?.intent,
            intent.contract == Contracts.Name.studies.rawValue, intent.command == consent,
            Payment.hash(salt, nonce: intent.nonce) == hash
        else {
            throw NodeError(
                .conflict, "the ledger has no consent that reveals this secret",
                hint: "collect again")
        }
        return try service.collecting.withLock { _ in
            if let report = try collected(token) { return report }
            try service.stores.payments.update(name) {
                $0?.state = .locked
                $0?.token = token
                $0?.preimage = Payment.preimage(salt, nonce: intent.nonce)
            }
            return InvoiceReport(invoice: "\(payment.invoice)", state: .locked)
        }
    }

    private func collected(_ token: Digest) throws -> InvoiceReport? {
        try service.stores.standing(.incoming, for: token).first
            .map { InvoiceReport(invoice: "\($0.invoice)", state: $0.state) }
    }

    /// Locks an invoice's amount once a member that takes part in the study has confirmed that the
    /// invoice is its own.
    func lock(_ invoice: Invoice, for study: Study) async throws -> Payment {
        try study.requireGenomes()
        return try await service.pay(invoice) { payment in
            payment.study = study.id
            var reasons = Set<String>()
            for member in study.approvers {
                do {
                    return try await service.announce(.init(payment), to: member)
                } catch let error as NodeError { reasons.insert(error.message) }
            }
            throw NodeError(
                .conflict, "no member that approved this study accepts the invoice",
                hint: reasons.sorted().joined(separator: "; "))
        }
    }
}
