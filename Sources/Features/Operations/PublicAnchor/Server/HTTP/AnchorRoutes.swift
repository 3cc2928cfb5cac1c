package import CairnKit

/// Amounts are decimal strings in the chain's currency.
enum AnchorRoutes {
    static let status = Route<NoBody, AnchorStatus>(.get, "/api/v1/anchor")
    static let invoice = Route<InvoiceRequest, InvoiceReport>(.post, "/api/v1/anchor/invoices")
    static let lock = Route<LockRequest, AnchorPayment>(.post, "/api/v1/anchor/locks")
    static let redeploy = Route<NoBody, AnchorStatus>(.post, "/api/v1/anchor/contracts")
    static let withdraw = Route<PayoutRequest, AnchorPayment>(.post, "/api/v1/anchor/withdrawals")
}

struct AnchorStatus: Codable, Sendable {
    let account: String
    let balance, contract, problem: String?
    let chain, anchoredSize: UInt64?
    let payments: [AnchorPayment]
}

struct AnchorPayment: Codable, Sendable {
    let kind: Payment.Kind
    let state: Payment.State
    let invoice: String
    let receiver: String?

    init(_ payment: Payment) {
        kind = payment.kind
        state = payment.state
        invoice = "\(payment.invoice)"
        receiver = payment.receiver?.description
    }
}

/// A genome's offer to a study. Each optional field adds a step to those before it.
struct InvoiceRequest: Codable, Sendable {
    let amount, patient, study: String
    /// SHA-256(SHA-256(salt ‖ nonce)), to get the invoice.
    var hash: Digest?
    /// To learn that the lock allows signing the consent now.
    var salt: Digest?
    /// The accepted consent with that nonce, to collect.
    var transaction: Digest?
}

struct InvoiceReport: Codable, Sendable {
    /// In hexadecimal: the command that the patient has to sign.
    var consent: String?
    var invoice: String?
    /// Once it is collected.
    var state: Payment.State?
}

struct LockRequest: Codable, Sendable { var amount, claim, invoice, study: String? }

struct PayoutRequest: Codable, Sendable {
    let amount, receiver: String
    /// Random. A request that is repeated with it pays once.
    let id: Identifier
}

extension PublicAnchorFeature: EndpointProvider {
    /// A stolen token or session must not move money.
    private static let spending = Permissions.Rule.rolesByOwnKey([.administrator])

    package static let endpoints: [Endpoint] = [
        .json(
            AnchorRoutes.status, name: "anchorStatus", permission: Permissions.operations,
            summary: "This member's account, anchor and payments on an EVM chain.", problems: [404]
        ) { try AnchorHandler($0).status() },
        .json(
            AnchorRoutes.invoice, name: "anchorInvoice",
            permission: .roles(Permissions.authors.union([.patient, .guardian])),
            traits: [.onRecords], summary: "Make or collect an invoice for a genome.",
            problems: [404, 409, 410, 422]
        ) { try await AnchorHandler($0).invoice($1) },
        .json(
            AnchorRoutes.lock, name: "anchorLock", permission: spending,
            summary: "Lock money for a claim or a genome.", problems: [404, 409]
        ) { AnchorPayment(try await AnchorHandler($0).lock($1)) },
        .json(
            AnchorRoutes.redeploy, name: "anchorRedeploy", permission: spending,
            summary: "Replace a contract whose anchor the log has lost.", problems: [404, 409]
        ) {
            let handler = try AnchorHandler($0)
            try await handler.service.redeploy()
            return try handler.status()
        },
        .json(
            AnchorRoutes.withdraw, name: "anchorWithdraw", permission: spending,
            summary: "Send funds out of this member's account.", problems: [404, 409]
        ) { try await AnchorHandler($0).withdraw($1) },
    ]
}
