import AccessPolicy
import CairnClient
import Contracts
import FeatureKit
import Genomes
import HTTPKit
import Identity
import InsuranceContract
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import Studies
import StudiesContract
import Synchronization

struct AnchorHandler: RouteHandler {
    let context: RouteContext
    let service: AnchorService

    init(context: RouteContext) throws {
        guard let service = context.services.all(AnchorService.self).first else {
            throw NodeError(
                .notFound, "this node has no public anchor", hint: "start it with --anchor-rpc")
        }
        (self.context, self.service) = (context, service)
    }

    /// Asks the endpoint nothing, so that it also answers while that is down.
    func status() throws -> AnchorStatus {
        let (account, retries) = (try service.account(), service.retries.status)
        return AnchorStatus(
            account: "\(try account.key.address())",
            balance: service.balanceWei.withLock { $0 }.map(Ether.text),
            contract: account.deployment?.contract.description,
            problem: retries.failingJobs > 0 ? retries.lastError : nil,
            chain: account.deployment?.chain, anchoredSize: account.deployment?.size,
            payments: try service.stores.payments.all().values
                .sorted { $0.deadlineSeconds > $1.deadlineSeconds }.map(AnchorPayment.init))
    }

    func withdraw(_ request: PayoutRequest) async throws -> AnchorPayment {
        let receiver = try EVMAddress(request.receiver)
        let invoice = try service.account()
            .invoice(.sha256(request.id.bytes + receiver.bytes), amount: request.amount)
        return AnchorPayment(try await service.pay(invoice, to: receiver))
    }

    func invoice(_ request: InvoiceRequest) async throws -> InvoiceReport {
        switch (request.claim, request.patient, request.study) {
        case (let claim?, nil, nil): try await invoice(claim: claim, request)
        case (nil, let patient?, let study?): try await invoice(genomeOf: patient, study, request)
        default: throw NodeError(.badRequest, "name either a claim, or a patient and a study")
        }
    }

    private func report(_ due: Receivable) throws -> InvoiceReport {
        let state = try due.earned()
        return InvoiceReport(
            invoice: "\(due.invoice)", state: state, salt: state == nil ? nil : due.salt)
    }

    /// The provider's confirmation of the payment reveals the secret.
    private func invoice(claim: String, _ request: InvoiceRequest) async throws -> InvoiceReport {
        guard try !Permissions.authors.isDisjoint(with: caller.roles) else {
            throw NodeError(.forbidden, "only the provider's staff can invoice a claim")
        }
        let row = try reader.named(claim, type: "Claim")
        guard let id = Identifier(hex: row.fhirID),
            let entry = try node.engine.state.overlay.insurance(id),
            Identifier(entry.record) == row.record, Identifier(entry.member) == node.identity.member
        else { throw NodeError(.notFound, "this member has not submitted this Claim") }
        let due = try Receivable(id.bytes + entry.approval, amount: request.amount, service)
        guard try due.earned() == nil else { return try report(due) }
        guard entry.isPayable || entry.payment == .sent else {
            throw NodeError(.conflict, "nothing is due on this claim")
        }
        guard request.collect == true else { return try report(due) }
        guard entry.payment == .sent else {
            throw NodeError(
                .conflict, "the insurer has signed no payment",
                hint: "its officer runs `cairn claim pay`")
        }
        var command = WireInsuranceCommand()
        (command.id, command.person) = (id.bytes.field, try caller.person.bytes.field)
        command.confirm = entry.approval
        let transaction = try node.engine.transaction(
            .claims, Wire.encode(command), nonce: due.nonce, nowMs: clock())
        try await due.expect(transaction.id)
        if let refusal = try await node.engine.submit(transaction).refusal {
            throw LedgerProblem.error(refusal.rawValue)
        }
        return try report(due)
    }

    /// The patient's consent to the study reveals the secret.
    private func invoice(genomeOf text: String, _ name: String, _ request: InvoiceRequest)
        async throws -> InvoiceReport
    {
        let (studies, reader) = (services[StudyService.self], try reader)
        let study = try studies.study(named: name)
        let patient = try await studies.patient(text, reader)
        guard try await reader.hasGenome(of: patient.row) else {
            throw NodeError(.notFound, "the patient has no genome")
        }
        let due = try Receivable(
            patient.subject.bytes + study.id.bytes, amount: request.amount, service)
        var report = try report(due)
        guard report.state == nil else { return report }
        guard !patient.signsFor.isEmpty else {
            throw NodeError(.forbidden, "only the patient or a guardian can offer a genome")
        }
        try study.requireGenomes()
        try studies.requireEligible(patient, for: study)
        guard request.collect == true else { return report }
        let nowMs = max(clock(), node.engine.head.tip.timeMs)
        let intent = Intent(
            network: node.identity.genesis.digest, channel: CairnNode.channel,
            author: try caller.person, notBeforeMs: nowMs - StampBuilder.beforeMs,
            notAfterMs: nowMs + StampBuilder.afterMs, nonce: due.nonce,
            contract: Contracts.Name.studies.rawValue, contractVersion: Contracts.version,
            command: try studies.command(.yes, subjects: patient.signsFor, study: study).bytes
        ).bytes
        try await due.expect(Intent.id(of: intent))
        report.intent = Hex.encode(intent)
        return report
    }
}
