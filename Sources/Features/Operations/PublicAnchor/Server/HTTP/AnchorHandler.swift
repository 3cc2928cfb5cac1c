import CairnKit
import Insurance
import Studies

struct AnchorHandler: RouteHandler {
    let context: RouteContext
    let service: AnchorService

    init(context: RouteContext) throws {
        self.context = context
        service = try AnchorService.of(context.services)
    }

    /// Asks the endpoint nothing, so that it also answers while that is down.
    func status() throws -> AnchorStatus {
        let account = try service.account()
        let retries = service.retries.status
        return AnchorStatus(
            account: "\(try account.key.address())",
            balance: service.balanceWei.withLock { $0 }.map(Ether.text),
            contract: account.deployment?.contract.description,
            problem: retries.failingJobs > 0 ? retries.lastError : nil,
            chain: account.deployment?.chain, anchoredSize: account.deployment?.size,
            payments: try service.stores.allPayments().values
                .sorted { $0.deadlineSeconds > $1.deadlineSeconds }.map(AnchorPayment.init))
    }

    func withdraw(_ request: PayoutRequest) async throws -> AnchorPayment {
        let receiver = try EVMAddress(request.receiver)
        let invoice = try service.account().finalDeployment()
            .invoice(.sha256(request.id.bytes + receiver.bytes), wei: Ether.wei(request.amount))
        let open = try service.openPayments().map(\.value)
        guard !open.contains(where: { $0.receiver == receiver && $0.invoice != invoice }) else {
            throw NodeError(
                .conflict, "a withdrawal to this address is still under way",
                hint: "`cairn anchor status` shows it")
        }
        return AnchorPayment(
            try await service.pay(invoice, as: .withdrawal) { $0.receiver = receiver })
    }

    func lock(_ request: LockRequest) async throws -> Payment {
        switch (request.amount, request.claim, request.invoice, request.study) {
        case (let amount?, let claim?, nil, nil):
            try await service.lock(amount, for: node.duePayment(onClaim: claim))
        case (nil, nil, let invoice?, let study?):
            try await lock(Invoice(invoice), for: services[StudyService.self].study(named: study))
        // Takes up a lock that a restored node has forgotten.
        case (nil, nil, let invoice?, nil) where invoice.contains(":"):
            try await service.pay(Invoice(invoice)) { if $0.state == .waiting { throw Self.usage } }
        default: throw Self.usage
        }
    }

    private static let usage = NodeError(
        .badRequest, "give either an amount and a claim, or an invoice and a study")
}
